using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Http;

namespace FloodActors.AspNetCore;

/// <summary>Reads the small bodies of the operator's requests, and turns their exceptions into responses.</summary>
internal static class ApiRequests
{
    /// <summary>
    /// The size limit of a request body. It fits the longest name and topic with every character escaped.
    /// </summary>
    private const int MaxBodyBytes = 8 << 10;

    public static async Task<ReadOnlyMemory<byte>> ReadBody(HttpContext context, FloodPageOptions settings)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(settings.BodyTimeout);
        var buffer = new byte[MaxBodyBytes + 1];
        try
        {
            var length = await context.Request.Body.ReadAtLeastAsync(
                buffer, buffer.Length, throwOnEndOfStream: false, timeout.Token);
            return length <= MaxBodyBytes ? buffer.AsMemory(0, length) : throw new BadHttpRequestException(
                $"The body has more than {MaxBodyBytes} bytes.", StatusCodes.Status413PayloadTooLarge);
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            throw new BadHttpRequestException(
                $"The body took longer than {settings.BodyTimeout.TotalSeconds} s ({settings.Names.BodyTimeout}).",
                StatusCodes.Status408RequestTimeout);
        }
    }

    public static async Task ReportErrors(HttpContext context, Func<Task> serve)
    {
        try
        {
            await serve();
        }
        catch (BadHttpRequestException e)
        {
            // Close the connection, because the rest of the body is unread.
            context.Response.Headers.Connection = "close";
            await HttpResponses.Error(context, e.StatusCode, e.Message);
        }
        catch (Exception e) when (!context.Response.HasStarted && StatusOf(e) is { } status)
        {
            await HttpResponses.Error(context, status, ExceptionFormatter.Of(e));
        }
    }

    private static int? StatusOf(Exception e) => e switch
    {
        ArgumentException => StatusCodes.Status400BadRequest,
        KeyNotFoundException => StatusCodes.Status404NotFound,
        ObjectDisposedException or FloodStoreException or FloodRejectedException or FloodDurabilityException
            or TimeoutException => StatusCodes.Status503ServiceUnavailable,
        // The node cannot do this in its present state, for example because it has no store.
        InvalidOperationException => StatusCodes.Status409Conflict,
        _ => null,
    };
}
