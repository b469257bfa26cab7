# Container image of the flood CLI. Build it from the root of the repository:
#   docker build -f deploy/Dockerfile -t flood .
# hocon/container.conf explains the environment variables.

FROM mcr.microsoft.com/dotnet/sdk:11.0 AS build
WORKDIR /repository
COPY global.json Directory.Build.props Directory.Build.targets ./
COPY Directory.Packages.props ./
COPY LICENSE THIRD-PARTY-NOTICES.md ./
COPY src/ src/
# Compiled ahead of time (ReadyToRun), a node uses about a third less CPU during startup.
ARG TARGETARCH
RUN dotnet publish src/FloodActors.Host/FloodActors.Host.csproj --configuration Release --output /app \
    --arch "${TARGETARCH:-amd64}" --self-contained false -p:PublishReadyToRun=true -p:UseAppHost=false \
    -p:RunAnalyzers=false

FROM mcr.microsoft.com/dotnet/aspnet:11.0
WORKDIR /app
COPY --from=build /app ./
COPY hocon/container.conf /etc/flood/node.conf
# Provides the flood command for `docker exec` and `kubectl exec`.
RUN printf '#!/bin/sh\nexec dotnet /app/FloodActors.Host.dll "$@"\n' >/usr/local/bin/flood \
    && chmod +x /usr/local/bin/flood

# 4053 is for links with other nodes, 8080 for the dashboard, /metrics and /healthz. Anyone who reaches 8080 can read
# and append messages, so publish it only where you trust everyone.
EXPOSE 4053 8080

# Mount a volume here and point FLOOD_STORE at a file in it. This is the only directory that the unprivileged user
# of the .NET images may write to.
RUN mkdir /data && chown $APP_UID /data
USER $APP_UID

# On SIGTERM the node leaves the flood gracefully. It receives the signal because it runs as PID 1.
STOPSIGNAL SIGTERM
# Options start a node with this file. Other verbs, as in `docker run flood check FILE`, run without the file.
ENTRYPOINT ["dotnet", "/app/FloodActors.Host.dll", "--config", "/etc/flood/node.conf"]
CMD ["--http", "[::]:8080", "--json"]
