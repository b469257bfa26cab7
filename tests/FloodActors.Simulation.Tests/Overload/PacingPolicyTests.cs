using FloodActors.Nodes;

namespace FloodActors.Simulation.Tests;

public sealed class PacingPolicyTests
{
    [Theory]
    [InlineData(OverloadState.None, false, false, 3, true, 3, PacingReason.None)]
    [InlineData(OverloadState.None, true, false, 1, true, 1, PacingReason.None)]
    [InlineData(OverloadState.None, true, false, 3, true, 3, PacingReason.SharedFloor)]
    [InlineData(OverloadState.Recovering, false, false, 3, true, 3, PacingReason.Overload)]
    [InlineData(OverloadState.Acute, true, false, 3, false, 3, PacingReason.Overload)]
    [InlineData(OverloadState.Acute, true, false, 3, true, 768, PacingReason.StarvedReader)]
    [InlineData(OverloadState.Congested, false, false, 1, false, 256, PacingReason.StarvedReader)]
    [InlineData(OverloadState.None, false, true, 1, false, 256, PacingReason.Store)]
    [InlineData(OverloadState.Acute, true, true, 3, true, 768, PacingReason.Store)]
    internal void States_decide_the_rate_and_its_reason(
        OverloadState overload, bool isReaderBehind, bool isStoreBehind, int shares, bool isAmongHighest,
        int divisor, PacingReason reason) =>
        Assert.Equal(
            (divisor, reason), PacingPolicy.Decide(overload, isReaderBehind, isStoreBehind, shares, isAmongHighest));
}
