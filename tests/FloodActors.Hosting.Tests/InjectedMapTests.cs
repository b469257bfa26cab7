using System.Buffers;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests which values a read through <see cref="IFloodMap{T}"/> reflects.</summary>
public sealed class InjectedMapTests
{
    private const byte Blocking = 0;
    private const byte Undecodable = 255;

    [Fact]
    public async Task Reads_reflect_what_the_node_has_accepted_while_the_listener_of_the_map_is_behind()
    {
        using var codec = new BlockingCodec();
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(TestHostHelpers.Configuration())
            .AddSingleton<IFloodCodec<byte>>(codec).AddFloodMap<byte>("prices");
        using var host = builder.Build();
        await host.StartAsync();
        var map = host.Services.GetRequiredService<IFloodMap<byte>>();
        var topic = host.Services.GetRequiredService<Flood>().Topic("prices", codec);
        foreach (var key in new[] { "changed", "damaged", "removed", "same" }) await map.SetAsync(key, 1);
        await topic.AppendAsync(Blocking, "blocker");
        await Eventually.Holds(() => codec.IsBlocking, "the listener is blocked");

        await topic.AppendAsync(2, "changed");
        await topic.AppendAsync(3, "new");
        await topic.AppendAsync(Undecodable, "damaged");
        // A map with the blocking codec could not be opened now.
        foreach (var key in new[] { "removed", "blocker" })
            await topic.Flood.Topic<string>("prices").RemoveKeyAsync(key);
        var (single, all) = (await map.GetValueOrDefaultAsync("new"), await map.GetAllAsync());
        var (count, whileBehind) = (all.Count, Describe(all));
        codec.Release();
        await map.RemoveAsync("last");

        Assert.Equal((3, 4, "changed=2 damaged=1 new=3 same=1"), (single, count, whileBehind));
        Assert.Equal(whileBehind, Describe(all));
        await host.StopAsync();

        static string Describe(IReadOnlyDictionary<string, byte> values) =>
            string.Join(' ', values.Select(pair => $"{pair.Key}={pair.Value}").Order());
    }

    private sealed class BlockingCodec : IFloodCodec<byte>, IDisposable
    {
        private readonly ManualResetEventSlim _released = new();
        private volatile bool _isBlocking;

        public string Name => "byte";

        public bool IsBlocking => _isBlocking;

        public void Release() => _released.Set();

        public void Dispose() => _released.Set();

        public void Encode(byte value, IBufferWriter<byte> into) => into.Write([value]);

        public byte Decode(ReadOnlyMemory<byte> body)
        {
            if (body.Span[0] == Undecodable) throw new FormatException("The value is damaged.");
            if (body.Span[0] != Blocking) return body.Span[0];
            _isBlocking = true;
            _released.Wait();
            return Blocking;
        }
    }
}
