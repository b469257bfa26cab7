namespace FloodActors.Groups.Records;

/// <summary>What another member says about itself in its checkpoint.</summary>
/// <param name="InFlight">The member's running handler calls.</param>
internal sealed record MemberReport(int InFlight)
{
    /// <inheritdoc cref="CheckpointDto.Handled"/>
    public long Handled { get; init; }

    /// <inheritdoc cref="CheckpointDto.Failed"/>
    public long Failed { get; init; }

    /// <summary>The member's problems, escaped, each after the name of its node.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <inheritdoc cref="CheckpointDto.HasRoundFailed"/>
    public bool? HasRoundFailed { get; init; }

    public static MemberReport Of(CheckpointDto checkpoint) => new(checkpoint.InFlight)
    {
        Handled = checkpoint.Handled, Failed = checkpoint.Failed, HasRoundFailed = checkpoint.HasRoundFailed,
        Problems = [.. checkpoint.Problems.Select(
            problem => UntrustedTextSanitizer.EscapeMessage($"{checkpoint.Node}: {problem}"))],
    };
}
