using System.Buffers;
using System.Text;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Http;

namespace FloodActors.AspNetCore;

/// <summary>Writes the response types of the HTTP API.</summary>
internal static class HttpResponses
{
    public static Task Plain(HttpContext context, int status, string text)
    {
        context.Response.StatusCode = status;
        return Text(context, "text/plain; charset=utf-8", text + "\n");
    }

    /// <summary>Writes an error as a JSON object with the field <c>reason</c>.</summary>
    public static Task Error(HttpContext context, int status, string reason)
    {
        context.Response.StatusCode = status;
        return Json(context, new ErrorJson(reason));
    }

    public static Task Text(HttpContext context, string type, string text)
    {
        context.Response.ContentType = type;
        return context.Response.WriteAsync(text, context.RequestAborted);
    }

    /// <summary>Writes a record of <see cref="AdminJson"/>.</summary>
    public static Task Json(HttpContext context, object record, CancellationToken? cancellation = null)
    {
        context.Response.ContentType = "application/json; charset=utf-8";
        return AdminJson.WriteAsync(context.Response.Body, record, cancellation ?? context.RequestAborted);
    }

    /// <summary>Begins a stream of server-sent events.</summary>
    public static Task StartEvents(HttpContext context)
    {
        context.Response.ContentType = "text/event-stream";
        // Without this header, nginx holds events back until its buffer is full.
        context.Response.Headers["X-Accel-Buffering"] = "no";
        return context.Response.Body.FlushAsync(context.RequestAborted);
    }

    /// <summary>Writes a server-sent event without flushing it.</summary>
    /// <param name="context">The request.</param>
    /// <param name="field">The line that precedes the data, such as <c>event: status</c>.</param>
    /// <param name="record">The data, a record of <see cref="AdminJson"/>.</param>
    public static void Event(HttpContext context, string field, object record)
    {
        var body = context.Response.BodyWriter;
        Encoding.ASCII.GetBytes($"{field}\ndata: ", body);
        AdminJson.Write(body, record);
        body.Write("\n\n"u8);
    }
}
