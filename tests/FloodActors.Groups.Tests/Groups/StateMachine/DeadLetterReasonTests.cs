using FloodActors.Storage;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the stored form of a dead letter's reason.</summary>
public sealed class DeadLetterReasonTests
{
    [Fact]
    public void Inner_error_is_cut_and_stays_when_a_long_queue_omits_the_exception()
    {
        var error = new IOException("Failed.", new IOException(new string('a', 299) + "\U0001F600 and more"));

        var stored = DeadLetterReason.WithoutException(DeadLetterReason.Encode(error.Message, error));

        Assert.Equal(("Failed.", null), DeadLetterReason.Split(stored));
        Assert.Equal(new string('a', 299) + "\uFFFD", DeadLetterReason.InnerErrorOf(stored));
    }

    [Fact]
    public void Exception_whose_message_is_null_is_described_by_its_cause() => Assert.Equal(
        " ---> No route.", DeadLetterReason.Describe(new NullMessageException(new IOException("No route."))));

    [Fact]
    public void Reason_of_an_earlier_release_has_no_inner_error() =>
        Assert.Null(DeadLetterReason.InnerErrorOf("A ---> B\n\u001eC"));
}
