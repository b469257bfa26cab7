using System.Net;
using System.Net.Sockets;
using FloodActors.Remoting.Sockets;
using FloodActors.Tests.Actors;

namespace FloodActors.Tests.Sockets;

/// <summary>
/// Tests <see cref="HappyEyeballsConnector"/> with several addresses and with a network that recovers.
/// </summary>
public sealed class HappyEyeballsConnectorTests
{
    private static readonly IPEndPoint s_dead = new(IPAddress.Loopback, 1);
    private static readonly IPEndPoint s_alive = new(IPAddress.Loopback, 2);

    [Fact]
    public async Task Unresponsive_IP_address_does_not_prevent_connecting_to_the_next_address()
    {
        var called = new List<IPEndPoint>();
        using var answer = await HappyEyeballsConnector.First([s_dead, s_alive], Connect, default).Soon();
        Assert.Equal(s_alive, answer.From);
        Assert.Equal([s_dead, s_alive], called);

        async Task<FakeConnection> Connect(IPEndPoint endpoint, CancellationToken cancel)
        {
            called.Add(endpoint);
            if (endpoint == s_dead) await Task.Delay(Timeout.Infinite, cancel);
            return new FakeConnection(endpoint);
        }
    }

    [Fact]
    public async Task Connection_attempt_that_gets_no_response_is_retried()
    {
        var calls = 0;
        using var answer = await HappyEyeballsConnector.First([s_alive], Connect, default).Soon();
        Assert.Equal(2, calls);

        async Task<FakeConnection> Connect(IPEndPoint endpoint, CancellationToken cancel)
        {
            if (++calls == 1) await Task.Delay(Timeout.Infinite, cancel);
            return new FakeConnection(endpoint);
        }
    }

    [Fact]
    public async Task Connect_fails_without_retries_when_all_addresses_refuse()
    {
        var calls = 0;
        var error = await Assert.ThrowsAsync<SocketException>(
            () => HappyEyeballsConnector.First([s_dead, s_alive], Refuse, default));
        Assert.Equal((2, 1), (calls, error.ErrorCode));

        Task<FakeConnection> Refuse(IPEndPoint endpoint, CancellationToken cancel) =>
            Task.FromException<FakeConnection>(new SocketException(++calls));
    }

    [Fact]
    public async Task Connection_that_loses_the_race_is_disposed()
    {
        var late = new TaskCompletionSource<FakeConnection>();
        using (await HappyEyeballsConnector.First([s_dead, s_alive], Connect, default).Soon())
        {
            var answer = new FakeConnection(s_dead);
            late.SetResult(answer);
            await answer.Disposed.Task.Soon();
        }

        Task<FakeConnection> Connect(IPEndPoint endpoint, CancellationToken cancel) =>
            endpoint == s_dead ? late.Task : Task.FromResult(new FakeConnection(endpoint));
    }

    [Fact]
    public async Task Cancellation_ends_all_attempts()
    {
        using var cancellation = new CancellationTokenSource();
        var calls = HappyEyeballsConnector.First([s_dead], Connect, cancellation.Token);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calls).Soon();

        static async Task<FakeConnection> Connect(IPEndPoint endpoint, CancellationToken cancel)
        {
            await Task.Delay(Timeout.Infinite, cancel);
            return new FakeConnection(endpoint);
        }
    }

    private sealed record FakeConnection(IPEndPoint From) : IDisposable
    {
        public TaskCompletionSource Disposed { get; } = new();

        public void Dispose() => Disposed.TrySetResult();
    }
}
