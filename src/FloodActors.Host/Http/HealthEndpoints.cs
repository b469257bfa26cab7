using FloodActors.AspNetCore;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Http;

namespace FloodActors.Host.Http;

/// <summary>The liveness and readiness endpoints for orchestrators and load balancers.</summary>
internal sealed class HealthEndpoints(NodeActorSystem node)
{
    /// <summary>Returns 200 with the peer count if the node responds, and 503 otherwise.</summary>
    public async Task Health(HttpContext context)
    {
        FloodStats? stats = null;
        try
        {
            stats = await node.Flood.StatsAsync().WaitAsync(HttpApiHandlers.QueryTimeout, context.RequestAborted);
        }
        catch (TimeoutException)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        }
        var status = stats is null ? "unhealthy" : stats.Peers == 0 ? "isolated" : "healthy";
        await HttpResponses.Json(context, new HealthJson(status, stats?.Peers, stats?.Store?.Failure));
    }

    /// <summary>
    /// Returns 200 if the node is ready, and otherwise 503 with the reason; see
    /// <see cref="NodeActorSystem.WhyNotReadyAsync"/>.
    /// </summary>
    public async Task Ready(HttpContext context)
    {
        string? reason = null;
        try
        {
            reason = await node.WhyNotReadyAsync(context.RequestAborted)
                .WaitAsync(HttpApiHandlers.QueryTimeout, context.RequestAborted);
        }
        catch (TimeoutException)
        {
            reason = "the node does not answer";
        }
        if (reason is not null) context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        await HttpResponses.Json(context, new HealthJson(reason is null ? "ready" : "not ready", Reason: reason));
    }
}
