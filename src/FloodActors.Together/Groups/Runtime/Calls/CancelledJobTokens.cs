using System.Collections.Concurrent;

namespace FloodActors.Together.Groups;

/// <summary>
/// The cancellation tokens of the running handler calls whose job has been cancelled. A <see cref="MessageContext{T}"/>
/// learns whether its job is cancelled by looking its token up here, because a field for that would change the public
/// record. A token is removed when its call ends.
/// </summary>
internal static class CancelledJobTokens
{
    private static readonly ConcurrentDictionary<CancellationToken, bool> Tokens = new();

    public static void Add(CancellationToken token) => Tokens[token] = true;

    public static void Remove(CancellationToken token) => Tokens.TryRemove(token, out _);

    public static bool Contains(CancellationToken token) => Tokens.ContainsKey(token);
}
