using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <content>Queries that are running while a node stops. Their timeout never ends within a test.</content>
public sealed partial class QueryTests
{
    [Theory, InlineData(2), InlineData(3)]
    public async Task Stopping_node_is_no_longer_asked_and_finishes_its_running_calls(int chain)
    {
        var (nodes, held, query) = await StartRunningQueryAsync(chain);

        var stopped = _hosts[^1].StopAsync();
        await UntilRespondersAsync(nodes[0], 0);
        Assert.False(nodes[^1].Completion.IsCompleted);
        held.Release();

        Assert.Equal("running", Assert.Single((await query).Answers).Value);
        await stopped;
    }

    [Theory, InlineData(2, true), InlineData(3, true), InlineData(2, false), InlineData(3, false)]
    public async Task Caller_stops_waiting_for_a_node_that_has_left(int chain, bool reachesShutdownTimeout)
    {
        var (nodes, _, query) = await StartRunningQueryAsync(chain);

        using var deadline = new CancellationTokenSource(100);
        await (reachesShutdownTimeout ? _hosts[^1].StopAsync(deadline.Token) : nodes[^1].LeaveAsync());

        Assert.Contains("left the flood", Assert.Single((await query).Failed).Value);
    }

    [Fact]
    public async Task Caller_stops_waiting_for_a_peer_that_leaves_without_withdrawing_like_an_earlier_release()
    {
        var (nodes, _, query) = await StartRunningQueryAsync(chain: 2);

        nodes[1].Actor.Tell(new Actors.FloodCommand.Leave(), null);

        Assert.Contains("left the flood", Assert.Single((await query).Failed).Value);
    }

    [Fact]
    public async Task Query_ends_with_its_own_node_and_then_delays_no_stop_of_the_responder()
    {
        var (_, _, query) = await StartRunningQueryAsync(chain: 2);

        await _hosts[0].StopAsync();
        await StopWithoutTimeoutAsync(_hosts[1]);

        Assert.Contains("asking node has stopped", Assert.Single((await query).Failed).Value);
    }

    [Fact]
    public async Task Call_that_begins_during_the_stop_is_awaited_only_for_the_leave_timeout()
    {
        var (nodes, held) = (await StartChainAsync(2, ("LeaveTimeout", "2s")), new HeldResponder());
        await nodes[1].AnswerAsync<string, string>("held", held.AnswerAsync);
        await UntilRespondersAsync(nodes[0], 1);
        _hosts[1].Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        var query = nodes[0].AskAllAsync<string, string>("held", "", TimeSpan.FromHours(1));
        await Eventually.Holds(() => !held.Questions.IsEmpty, "the responder runs");

        await StopWithoutTimeoutAsync(_hosts[1]);

        Assert.Single((await query.WaitAsync(Eventually.DefaultTimeout)).Failed);
    }

    [Fact]
    public async Task Stop_fails_queued_queries_after_the_leave_timeout_and_still_finishes_the_running_one()
    {
        var (nodes, held, running) =
            await StartRunningQueryAsync(chain: 2, ("LeaveTimeout", "2s"), ("MaxConcurrentQueries", "1"));
        var other = (await nodes[0].NodesAsync()).Single(node => !node.IsSelf);
        var queued = AskAsync(nodes[0], other, "held", "queued");

        var stopped = StopWithoutTimeoutAsync(_hosts[1]);
        var error = await Record.ExceptionAsync(() => queued);
        held.Release();

        Assert.Contains("no longer answers", error.Message);
        Assert.Equal("running", Assert.Single((await running).Answers).Value);
        await stopped;
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Responder_that_never_returns_leaves_time_for_the_last_stage_of_other_services()
    {
        var (caller, held, last) = ((await StartChainAsync(1))[0], new HeldResponder(), new LastStageService());
        var builder = TestHostBuilder.Create();
        builder.Services.AddSingleton<IHostedService>(last)
            .Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(12))
            .AddFloodNode(TestHostHelpers.Configuration(("Peers", TestHostHelpers.AddressOf(_hosts[0]))));
        _hosts.Add(builder.Build());
        await _hosts[1].StartAsync();
        await _hosts[1].Services.GetRequiredService<Flood>().AnswerAsync<string, string>("held", held.AnswerAsync);
        await UntilRespondersAsync(caller, 1);
        _ = caller.AskAllAsync<string, string>("held", "", TimeSpan.FromHours(1));
        await Eventually.Holds(() => !held.Questions.IsEmpty, "the responder runs");

        await _hosts[1].StopAsync();

        Assert.True(last.HadTime);
    }

    private static Task StopWithoutTimeoutAsync(IHost host)
    {
        host.Services.GetRequiredService<Microsoft.Extensions.Options.IOptions<HostOptions>>().Value.ShutdownTimeout =
            Timeout.InfiniteTimeSpan;
        return host.StopAsync().WaitAsync(Eventually.DefaultTimeout);
    }

    /// <summary>Starts a chain whose first node waits for the held responder of the last.</summary>
    private async Task<(List<Flood>, HeldResponder, Task<FloodAnswers<string>>)> StartRunningQueryAsync(
        int chain, params (string, string)[] settings)
    {
        var (nodes, held) = (await StartChainAsync(chain, settings), new HeldResponder());
        await nodes[^1].AnswerAsync<string, string>("held", held.AnswerAsync);
        await UntilRespondersAsync(nodes[0], 1);
        var query = nodes[0].AskAllAsync<string, string>("held", "running", TimeSpan.FromHours(1));
        await Eventually.Holds(() => !held.Questions.IsEmpty, "the responder runs");
        return (nodes, held, query.WaitAsync(Eventually.DefaultTimeout));
    }

    private sealed class LastStageService : BackgroundService, IHostedLifecycleService
    {
        public bool HadTime { get; private set; }

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StoppedAsync(CancellationToken cancellationToken) =>
            HadTime = !cancellationToken.IsCancellationRequested;

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
