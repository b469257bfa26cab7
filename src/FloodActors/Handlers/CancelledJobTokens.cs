using System.Collections.Concurrent;

namespace FloodActors;

/// <summary>
/// The cancellation tokens of the running handler calls whose job has been cancelled, as opposed to calls that were
/// cancelled for another reason, such as a timeout. A <see cref="MessageContext{T}"/> looks its token up here to learn
/// whether its job is cancelled, because that record can have no further field. A token is removed when its call ends.
/// </summary>
internal static class CancelledJobTokens
{
    private static readonly ConcurrentDictionary<CancellationToken, bool> Tokens = new();

    /// <summary>A token that always stands for a cancelled job, for unit tests.</summary>
    public static CancellationToken Permanent { get; } = CreatePermanent();

    public static void Add(CancellationToken token) => Tokens[token] = true;

    public static void Remove(CancellationToken token) => Tokens.TryRemove(token, out _);

    public static bool Contains(CancellationToken token) => Tokens.ContainsKey(token);

    private static CancellationToken CreatePermanent()
    {
        var source = new CancellationTokenSource();
        source.Cancel();
        Add(source.Token);
        return source.Token;
    }
}
