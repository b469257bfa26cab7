using System.Buffers;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Http;

namespace FloodActors.AspNetCore;

/// <summary>Serves <c>/api/events</c>: one JSON object for each flood event.</summary>
internal static class ServerSentEventsEndpoint
{
    /// <summary>
    /// The idle time after which the stream sends an SSE comment. Proxies often close connections that are idle for a
    /// minute.
    /// </summary>
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(15);

    public static async Task Serve(HttpContext context, Flood flood)
    {
        var aborted = context.RequestAborted;
        await HttpResponses.StartEvents(context);
        var body = context.Response.BodyWriter;
        var token = new SseResumeToken(flood, context.Request.Headers["Last-Event-ID"]);
        await using var events = flood.ObserveEventsAsync(aborted).GetAsyncEnumerator(aborted);
        if (token.RestartLoss is { } restartLoss) await Send(restartLoss);
        while (true)
        {
            var next = events.MoveNextAsync().AsTask();
            while (await TimesOut(next))
            {
                body.Write(":\n\n"u8);
                // No cancellation token is needed: if the client disconnects, the event enumeration ends and so does
                // this loop.
                await body.FlushAsync(CancellationToken.None);
            }
            if (!await next) return;
            if (await token.LossBeforeAsync(events.Current) is { } loss) await Send(loss);
            if (token.TryAdvance(events.Current) && EventView.IsReported(events.Current))
                await Send(events.Current);
        }

        async Task Send(FloodEvent floodEvent)
        {
            HttpResponses.Event(context, $"id: {token}", EventView.RecordOf(floodEvent));
            await body.FlushAsync(aborted);
        }
    }

    private static async Task<bool> TimesOut(Task next)
    {
        try
        {
            await next.WaitAsync(KeepAliveInterval);
            return false;
        }
        catch (TimeoutException) when (!next.IsCompleted)
        {
            return true;
        }
    }
}
