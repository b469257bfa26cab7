namespace FloodActors;

/// <summary>Names the topics of the jobs that <c>AddFloodJob</c> registers. Each job has its own topic.</summary>
internal static class JobTopics
{
    public const string Prefix = "flood-job.";

    public static string Of(string job) => Prefix + job;

    /// <summary>Reverses <see cref="Of"/>. Returns null for any other topic.</summary>
    public static string? NameIn(string topic) =>
        topic.StartsWith(Prefix, StringComparison.Ordinal) ? topic[Prefix.Length..] : null;

    public static bool Has(ReadOnlySpan<byte> header) => MessageHeader.TopicOf(header).StartsWith("flood-job."u8);
}
