using System.Collections.Concurrent;

namespace FloodActors.Together.Groups;

/// <summary>
/// The tokens of the running handler calls whose job has been cancelled. <see cref="MessageContext{T}"/> cannot get a
/// field for that fact, and this set costs the other calls nothing. A token is removed when its call ends.
/// </summary>
internal static class CancelledJobTokens
{
    private static readonly ConcurrentDictionary<CancellationToken, bool> Tokens = new();

    public static void Add(CancellationToken token) => Tokens[token] = true;

    public static void Remove(CancellationToken token) => Tokens.TryRemove(token, out _);

    public static bool Contains(CancellationToken token) => Tokens.ContainsKey(token);
}
