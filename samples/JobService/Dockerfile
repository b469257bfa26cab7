# An image for the templates in deploy/service. Build it from the root of the repository:
#   docker build -f samples/JobService/Dockerfile -t shop .
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
RUN dotnet publish samples/JobService --output /app -p:RunAnalyzers=false

FROM mcr.microsoft.com/dotnet/aspnet:10.0
WORKDIR /app
COPY --from=build /app .
# A new Docker volume inherits the owner of this directory, so the unprivileged user can write the store.
RUN mkdir /data && chown $APP_UID /data
USER $APP_UID
ENTRYPOINT ["dotnet", "JobService.dll"]
