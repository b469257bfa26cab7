using FloodActors.AspNetCore;

namespace JobService;

public static class Dashboard
{
    /// <summary>
    /// Serves the dashboard without a login, but only on a port that listens on the loopback address. The Dockerfile
    /// opens that port, so an operator needs Kubernetes' permission for <c>kubectl port-forward</c>.
    /// </summary>
    public static void MapDashboardOn(this WebApplication app, int port) => app.MapWhen(
        // The connection decides, because a client can write any port into the Host header.
        http => http.Connection.LocalPort == port,
        branch => branch.UseRouting().UseEndpoints(endpoints => endpoints.MapFlood("/flood").AllowAnonymous()
            // This keeps out a web page that points its own DNS name at the operator's machine.
            .RequireHost("localhost", "127.0.0.1")));
}
