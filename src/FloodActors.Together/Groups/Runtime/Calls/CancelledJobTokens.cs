using System.Collections.Concurrent;

namespace FloodActors.Together.Groups;

/// <summary>
/// The tokens of the running handler calls whose job has been cancelled. A handler's context looks its token up here,
/// because a new field would change the public record <see cref="MessageContext{T}"/>. A token is removed when its call
/// ends.
/// </summary>
internal static class CancelledJobTokens
{
    private static readonly ConcurrentDictionary<CancellationToken, bool> Tokens = new();

    public static void Add(CancellationToken token) => Tokens[token] = true;

    public static void Remove(CancellationToken token) => Tokens.TryRemove(token, out _);

    public static bool Contains(CancellationToken token) => Tokens.ContainsKey(token);
}
