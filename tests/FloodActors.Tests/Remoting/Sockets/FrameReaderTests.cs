using FloodActors.Remoting.Sockets;

namespace FloodActors.Tests.Sockets;

public sealed class FrameReaderTests
{
    [Fact]
    public void Frames_are_reassembled_from_arbitrary_chunks()
    {
        var seed = Random.Shared.Next();
        var random = new Random(seed);
        var frames = Enumerable.Range(0, 300).Select(_ => RandomFrame(random)).ToList();
        var stream = frames.SelectMany(RawSocketPeer.Frame).ToArray();
        var reader = new FrameReader(maxFrameBytes: 300_000, isBigEndian: false);
        List<byte[]> found = [];
        for (var at = 0; at < stream.Length;)
        {
            var buffer = reader.ReadBuffer;
            var count = Math.Min(Math.Min(buffer.Length, stream.Length - at), random.Next(1, 1 << random.Next(1, 20)));
            stream.AsMemory(at, count).CopyTo(buffer);
            at += count;
            reader.Add(count);
            while (reader.Next() is { } frame) found.Add(frame.ToArray());
        }
        Assert.True(
            frames.Where(frame => frame.Length > 0).SequenceEqual(found, new ByteArrayContentComparer()),
            $"seed {seed}");
    }

    [Theory, InlineData(45_000), InlineData(60_000), InlineData(65_532)]
    public void Frame_that_fills_the_read_buffer_is_neither_copied_nor_overwritten(int length)
    {
        var random = new Random(length);
        // The small frames make the read buffer grow.
        List<byte[]> frames = [.. Enumerable.Range(0, 340).Select(i => new byte[i < 300 ? 100 : length])];
        frames.ForEach(random.NextBytes);
        using var stream = new MemoryStream([.. frames.SelectMany(RawSocketPeer.Frame)]);
        var reader = new FrameReader(maxFrameBytes: 100_000, isBigEndian: false);
        List<ReadOnlyMemory<byte>> found = [];
        var uncopied = 0;
        while (stream.Position < stream.Length)
        {
            var buffer = reader.ReadBuffer;
            reader.Add(stream.Read(buffer.Span));
            while (reader.Next() is { } frame)
            {
                found.Add(frame);
                if (frame.Span.Overlaps(buffer.Span)) uncopied++;
            }
        }
        Assert.Equal(frames, found.Select(frame => frame.ToArray()), new ByteArrayContentComparer());
        Assert.Equal(40, uncopied);
    }

    [Theory, InlineData(100_001u), InlineData(int.MaxValue), InlineData(0x8000_0000u), InlineData(uint.MaxValue)]
    public void A_length_above_the_limit_is_refused_before_anything_is_allocated(uint length)
    {
        var reader = new FrameReader(maxFrameBytes: 100_000, isBigEndian: false);
        RawSocketPeer.LengthPrefix(length).CopyTo(reader.ReadBuffer);
        reader.Add(4);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var error = Assert.Throws<InvalidDataException>(() => reader.Next());
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 50_000);
        Assert.Contains("akka.remote.dot-netty.tcp.maximum-frame-size", error.Message, StringComparison.Ordinal);
    }

    [Theory, InlineData("HTTP/1.1 400", "that port speaks HTTP"), InlineData("GET / HTTP/1.1", "an HTTP request")]
    public void HTTP_is_named_instead_of_a_frame_length(string start, string reason)
    {
        var reader = new FrameReader(maxFrameBytes: 100_000, isBigEndian: false);
        reader.Add(System.Text.Encoding.ASCII.GetBytes(start, reader.ReadBuffer.Span));
        Assert.Contains(reason, Assert.Throws<InvalidDataException>(() => reader.Next()).Message);
    }

    [Fact]
    public void Buffer_for_a_huge_declared_frame_length_grows_only_with_the_bytes_received()
    {
        const int length = 100_000_000;
        var reader = new FrameReader(length, isBigEndian: false);
        RawSocketPeer.LengthPrefix(length).CopyTo(reader.ReadBuffer);
        reader.Add(4);
        var received = 0;
        while (received < 1_000_000)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Null(reader.Next());
            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, (17L * received) + 20_000);
            var count = Math.Min(reader.ReadBuffer.Length, 1000);
            reader.Add(count);
            received += count;
        }
    }

    private static byte[] RandomFrame(Random random)
    {
        var frame = new byte[random.Next(1 << random.Next(18))];
        random.NextBytes(frame);
        return frame;
    }

    private sealed class ByteArrayContentComparer : IEqualityComparer<byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] obj) => obj.Length;
    }
}
