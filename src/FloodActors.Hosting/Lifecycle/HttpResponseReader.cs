using System.Net.Mime;
using System.Reflection;

namespace FloodActors.Hosting;

/// <summary>
/// Uses public members of <c>HttpResponse</c> by reflection, because this package does not depend on ASP.NET Core.
/// </summary>
internal readonly struct HttpResponseReader(object response)
{
    private const string ContextType = "Microsoft.AspNetCore.Http.HttpContext, Microsoft.AspNetCore.Http.Abstractions";
    private const string ResponseType =
        "Microsoft.AspNetCore.Http.HttpResponse, Microsoft.AspNetCore.Http.Abstractions";

    private static readonly PropertyInfo? Response = Type.GetType(ContextType)?.GetProperty("Response");
    private static readonly PropertyInfo? ContentType = Type.GetType(ResponseType)?.GetProperty("ContentType");
    private static readonly MethodInfo? AddCallback =
        Type.GetType(ResponseType)?.GetMethod("OnStarting", [typeof(Func<Task>)]);

    /// <summary>
    /// True for server-sent events, and for a response without a content type, such as a WebSocket. Any other response
    /// is expected to end by itself.
    /// </summary>
    public bool IsStream => ContentType?.GetValue(response) is not string type
        || type.StartsWith(MediaTypeNames.Text.EventStream, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the response of an <c>HttpContext</c>, or null for any other object.</summary>
    public static HttpResponseReader? Of(object context) =>
        Response?.DeclaringType?.IsInstanceOfType(context) == true ? new(Response.GetValue(context)!) : null;

    /// <summary>Adds a callback that runs just before the headers are sent.</summary>
    public void OnStarting(Func<Task> callback) => AddCallback?.Invoke(response, [callback]);
}
