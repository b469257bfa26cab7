using System.ComponentModel;
using FloodActors.Groups;

namespace FloodActors;

/// <summary>The options of <c>ShareAsync</c>. This is the earlier form of <see cref="ConsumerOptions{T}"/>.</summary>
/// <typeparam name="T">The type of the topic's values.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShareOptions<T>
{
    /// <summary>The number of different failing messages after which the member assumes an outage and pauses.</summary>
    private const int PauseAfterFailures = 1_000;

    /// <inheritdoc cref="ConsumerOptions{T}.OrderingKey"/>
    public Func<T, string>? By { get; init; }

    /// <summary>The version of the ordering key: see <see cref="ConsumerOptions{T}.OrderingKeyVersion"/>.</summary>
    public string Rule { get; init; } = "";

    /// <inheritdoc cref="ConsumerOptions{T}.MaxConcurrency"/>
    public int AtATime { get; init; } = 8;

    /// <summary>
    /// The number of failed attempts after which a message stops blocking later messages with its ordering key. Null,
    /// the default, retries for ever.
    /// <para>
    /// The message is dead-lettered only if it fails again after another message has succeeded, so an outage
    /// dead-letters nothing. For a strict limit, use <see cref="ConsumerOptions{T}.MaxAttempts"/>.
    /// </para>
    /// </summary>
    public int? Attempts { get; init => field = OptionCheck.Positive(value); }

    /// <summary>The handler time-out of an actor. Time in its mailbox does not count. The default is 30 s.</summary>
    public TimeSpan AnswerWithin { get; init => field = OptionCheck.Positive(value); } = TimeSpan.FromSeconds(30);

    /// <inheritdoc cref="ConsumerOptions{T}.Quorum"/>
    public IReadOnlyCollection<string> Quorum { get; init; } = [];

    /// <inheritdoc cref="ConsumerOptions{T}.StartFrom"/>
    public DateTimeOffset From { get; init; }

    internal DeliveryPolicy ToPolicy() => new()
    {
        MaxConcurrency = AtATime, MaxAttempts = Attempts, DeadLettersOnlyAfterSuccess = true,
        PauseAfterFailures = PauseAfterFailures,
    };
}
