# An image for the templates in deploy/service. Build it from the root of the repository:
#   docker build -f samples/JobService/Dockerfile -t shop .
FROM mcr.microsoft.com/dotnet/sdk:11.0 AS build
WORKDIR /source
COPY . .
RUN dotnet publish samples/JobService --output /app -p:RunAnalyzers=false
# Your own Dockerfile installs the CLI from its package instead. See docs/guides/containers.md.
RUN dotnet publish src/FloodActors.Host --output /cli -p:RunAnalyzers=false

FROM mcr.microsoft.com/dotnet/aspnet:11.0
WORKDIR /app
COPY --from=build /app .
# Provides the flood command for `docker exec` and `kubectl exec`.
COPY --from=build /cli /opt/flood
RUN ln -s /opt/flood/FloodActors.Host /usr/local/bin/flood
# The dashboard has its own port on the loopback address, which only `kubectl port-forward` reaches from outside.
ENV ASPNETCORE_HTTP_PORTS="" ASPNETCORE_URLS="http://*:8080;http://127.0.0.1:8081" DashboardPort=8081
# A new Docker volume inherits the owner of this directory, so the unprivileged user can write the store.
RUN mkdir /data && chown $APP_UID /data
USER $APP_UID
ENTRYPOINT ["dotnet", "JobService.dll"]
