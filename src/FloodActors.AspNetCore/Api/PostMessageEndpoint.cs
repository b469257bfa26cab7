using System.Text.Json;
using FloodActors.AspNetCore.Input;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace FloodActors.AspNetCore;

/// <summary>
/// Serves <c>POST /api/messages</c> and <c>/api/maps/edit</c>. Bodies are read concurrently within a shared memory
/// budget and a timeout. They are converted one at a time, because conversion needs several times a body's size.
/// </summary>
internal sealed class PostMessageEndpoint(Flood flood, FloodPageOptions settings, CrossSiteGuard guard)
{
    private readonly RequestBodyPool _bodies = new(settings.BodyBytes);
    private readonly SemaphoreSlim _conversionLock = new(1);

    public async Task Append(HttpContext context, bool editsMap = false)
    {
        if (!await guard.Admit(context, PostedMessageParser.Usage)) return;
        var (append, refusal) = await Read(context, editsMap);
        if (append is null)
        {
            // Close the connection, because the rest of the body is unread.
            context.Response.Headers.Connection = "close";
            await HttpResponses.Error(context, refusal.Status, refusal.Text);
            return;
        }
        await WriteResult(context, await append);
    }

    /// <summary>Reads the body and starts the append, or returns an HTTP error.</summary>
    private async Task<(Task<AppendResult>? Append, (int Status, string Text) Refusal)> Read(
        HttpContext context, bool editsMap)
    {
        var maxBytes = settings.MaxBodyBytes(flood.Settings);
        if (context.Request.ContentLength > maxBytes) return (null, TooLarge(context, maxBytes));
        using var body = new BufferedRequestBody(_bodies, context.Request.BodyReader, maxBytes);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(settings.BodyTimeout);
        try
        {
            if (!await body.ReadAsync(timeout.Token))
                return (null, (StatusCodes.Status503ServiceUnavailable,
                    $"The request body was discarded because concurrent requests exceeded {settings.BodyBytes} bytes "
                    + $"({settings.Names.BodyBytes}). Retry the request."));
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            return (null, (StatusCodes.Status408RequestTimeout,
                $"The body took longer than {settings.BodyTimeout.TotalSeconds} s ({settings.Names.BodyTimeout})."));
        }
        catch (BadHttpRequestException e) when (e.StatusCode == StatusCodes.Status413PayloadTooLarge)
        {
            return (null, TooLarge(context, maxBytes));
        }
        await _conversionLock.WaitAsync(context.RequestAborted);
        try
        {
            // AppendTo encodes the payload before it returns, so the body can then be released. From then on, the
            // message counts against the limit of the node's append queue.
            var message = PostedMessageParser.Read(body.Bytes, flood.Settings.JsonMaxDepth);
            return (editsMap ? await StartEdit(message) : message.AppendTo(flood), default);
        }
        catch (Exception e) when (e is ArgumentException or JsonException)
        {
            return (null, (StatusCodes.Status400BadRequest, ExceptionFormatter.Of(e)));
        }
        finally
        {
            _conversionLock.Release();
        }
    }

    private async Task<Task<AppendResult>> StartEdit(OutgoingMessage message)
    {
        if (message is not { Topic: { } topic, Key: { } key, Text: null })
            throw new ArgumentException("Send \"topic\", \"key\", and either \"json\" or \"removed\": true.");
        if (message.Removes) return message.AppendTo(flood);
        using var value = JsonDocument.Parse(message.Json, new() { MaxDepth = flood.Settings.JsonMaxDepth });
        return await MapValueEditor.StartAsync(flood, topic, key, value.RootElement, message.Headers);
    }

    /// <summary>
    /// Builds the 413 response. Its text names whichever body limit is lower: this API's or the web server's.
    /// </summary>
    private (int Status, string Text) TooLarge(HttpContext context, long maxBytes) => (
        StatusCodes.Status413PayloadTooLarge,
        context.Features.Get<IHttpMaxRequestBodySizeFeature>()?.MaxRequestBodySize is { } server && server < maxBytes
            ? $"The web server limits a body to {server} bytes (MaxRequestBodySize)."
            : $"The body exceeds the limit of {maxBytes} bytes: six times flood.max-message-size, and not more than "
                + $"{settings.Names.BodyBytes}.");

    private static Task WriteResult(HttpContext context, AppendResult result)
    {
        if (result is Rejected { Rejection: var rejection })
        {
            context.Response.StatusCode = rejection.Reason switch
            {
                RejectReason.Busy => StatusCodes.Status429TooManyRequests,
                RejectReason.BacklogFull => StatusCodes.Status507InsufficientStorage,
                RejectReason.Leaving => StatusCodes.Status503ServiceUnavailable,
                RejectReason.TooLarge => StatusCodes.Status413PayloadTooLarge,
                _ => StatusCodes.Status400BadRequest,
            };
            return HttpResponses.Json(
                context, new AppendResultJson(Rejected: rejection.Reason.ToString(), Reason: rejection.Message));
        }
        var appended = (Appended)result;
        return HttpResponses.Json(context, new AppendResultJson(appended.Id.ToString(), appended.IsNew));
    }
}
