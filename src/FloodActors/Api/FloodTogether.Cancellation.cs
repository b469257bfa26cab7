using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors;

/// <content>Overloads with a cancellation token. The token ends the wait; the call may still take effect.</content>
public static partial class FloodTogether
{
    private const string DefaultJsonReflects =
        "Reflection of System.Text.Json. Give the JsonTypeInfo of a source-generated context.";

    /// <summary>Lists the nodes that are in the flood now.</summary>
    public static Task<IReadOnlyList<FloodNode>> NodesAsync(this Flood flood, CancellationToken cancellation) =>
        CancellableWait.Run(() => flood.NodesAsync(), cancellation);

    /// <summary>Sets the description that other nodes see for this node.</summary>
    public static Task DescribeAsync<T>(
        this Flood flood, T about, JsonTypeInfo<T> type, CancellationToken cancellation) =>
        CancellableWait.Run(() => flood.DescribeAsync(about, type), cancellation);

    /// <summary>Sets the description that other nodes see for this node.</summary>
    [RequiresUnreferencedCode(DefaultJsonReflects)]
    [RequiresDynamicCode(DefaultJsonReflects)]
    [OverloadResolutionPriority(-1)] // calls that pass `default` keep binding to the overload with a JsonTypeInfo
    public static Task DescribeAsync<T>(this Flood flood, T about, CancellationToken cancellation) =>
        CancellableWait.Run(() => flood.DescribeAsync(about), cancellation);

    /// <summary>
    /// Registers a responder for <c>AskAllAsync</c>. If the call is cancelled, no responder stays registered.
    /// </summary>
    public static Task<IAsyncDisposable> AnswerAsync<TQuestion, TAnswer>(
        this Flood flood, string name, Func<TQuestion, Task<TAnswer>> answer, JsonTypeInfo<TQuestion> question,
        JsonTypeInfo<TAnswer> reply, CancellationToken cancellation) =>
        RegisterAsync(() => flood.AnswerAsync(name, answer, question, reply), cancellation);

    /// <summary>
    /// Registers a responder for <c>AskAllAsync</c>. If the call is cancelled, no responder stays registered.
    /// </summary>
    [RequiresUnreferencedCode(DefaultJsonReflects)]
    [RequiresDynamicCode(DefaultJsonReflects)]
    public static Task<IAsyncDisposable> AnswerAsync<TQuestion, TAnswer>(
        this Flood flood, string name, Func<TQuestion, Task<TAnswer>> answer, CancellationToken cancellation) =>
        RegisterAsync(() => flood.AnswerAsync(name, answer), cancellation);

    private static async Task<IAsyncDisposable> RegisterAsync(
        Func<Task<IAsyncDisposable>> register, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var registration = await register().ConfigureAwait(false);
        if (!cancellation.IsCancellationRequested) return registration;
        await registration.DisposeAsync().ConfigureAwait(false);
        throw new OperationCanceledException(cancellation);
    }
}
