using FloodActors.Wire;

namespace FloodActors.Tests.Links;

/// <summary>The buffers, acknowledgements and timers of a link that sends full frames.</summary>
public sealed class BusyLinkTests
{
    [Theory, InlineData(2_000, true), InlineData(200_000, true), InlineData(200, false)]
    public void Only_frames_of_large_payloads_release_their_buffers_when_they_are_sent(int size, bool isReleased)
    {
        var pair = Connect(seed: 1);
        pair.Left.Enqueue(50, maxSize: size, minSize: size);

        Assert.NotEqual(0, pair.Left.Frames);
        Assert.Equal(isReleased ? pair.Left.Frames : 0, pair.Left.ReleasedBuffers);
    }

    /// <summary>The receiver computes the ids from the bytes, so any changed byte changes an id.</summary>
    [Theory, InlineData(1, 2_500), InlineData(2, 6_000), InlineData(3, 30_000), InlineData(4, 200_000)]
    public void Frames_are_retransmitted_unchanged_after_their_buffers_were_reused(int seed, int maxSize)
    {
        var pair = Connect(seed);
        (pair.Loss, pair.Duplication, pair.Jitter) = (0.1, 0.1, 3);
        var count = 3_000_000 / maxSize;
        pair.Left.Enqueue(count, maxSize);
        pair.RunUntil(() => pair.Right.Received.Count == count, TimeSpan.FromMinutes(10));

        Assert.NotEqual(0, pair.Left.Link.FramesResent);
        Assert.Equal(pair.Left.Sent, pair.Right.Received);
    }

    [Fact]
    public void Receiver_adds_no_acknowledgements_between_those_that_a_busy_sender_requests()
    {
        var pair = ConnectAndOpenWindow();
        var (requests, acks) = (pair.Left.AckRequests, pair.Right.Acks);
        pair.Left.Enqueue(10_000, maxSize: 2_000, minSize: 2_000);
        pair.RunUntil(() => pair.Right.Received.Count == pair.Left.DispatchedCount && pair.Left.Link.InFlight == 0);

        Assert.InRange(pair.Left.AckRequests - requests, 50, 200);
        Assert.InRange(pair.Right.Acks - acks - (pair.Left.AckRequests - requests), 0, 1);
    }

    [Fact]
    public void Partial_frame_after_full_frames_is_sent_without_a_timer()
    {
        var pair = ConnectAndOpenWindow();
        var (frames, wakeRequests) = (pair.Left.Frames, pair.Left.WakeRequests);
        pair.Left.Enqueue((8 * 29) + 1, maxSize: 2_000, minSize: 2_000);
        pair.Run(TimeSpan.FromMilliseconds(1));

        Assert.Equal((frames + 9, wakeRequests), (pair.Left.Frames, pair.Left.WakeRequests));
    }

    private static SimulatedLinkPair ConnectAndOpenWindow()
    {
        var pair = Connect(seed: 1);
        pair.Left.Enqueue(2_000, maxSize: 2_000, minSize: 2_000);
        pair.Run(TimeSpan.FromSeconds(1));
        return pair;
    }

    private static SimulatedLinkPair Connect(int seed)
    {
        var pair = new SimulatedLinkPair(seed, records: false, latency: 1) { CopiesFrames = true };
        pair.Run(TimeSpan.FromSeconds(1));
        // As on a real connection, full frames are then encoded in place, after the space for the envelope.
        pair.Left.Link.Envelope = new TransportEnvelopeOverhead(Before: 100, After: 80);
        return pair;
    }
}
