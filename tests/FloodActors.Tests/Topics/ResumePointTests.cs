using FloodActors.Subscriptions;

namespace FloodActors.Tests.Topics;

/// <summary>Tests the stored form of <see cref="ResumePoint"/>.</summary>
public sealed class ResumePointTests
{
    private readonly byte[] _bytes = ResumePoint.Encode([("orders.*", new ResumePoint(5, 7))], logEnd: 9);

    [Fact]
    public void Points_apply_only_until_a_later_run_has_extended_the_log()
    {
        Assert.Equal(new ResumePoint(5, 7), ResumePoint.Decode(_bytes, logEnd: 9)!["orders.*"]);
        Assert.Empty(ResumePoint.Decode(_bytes, logEnd: 10)!);
    }

    [Fact]
    public void Truncated_record_is_recognized_as_damaged() => Assert.All(
        Enumerable.Range(0, _bytes.Length).Where(length => length != sizeof(long)),
        length => Assert.Null(ResumePoint.Decode(_bytes[..length], logEnd: 9)));
}
