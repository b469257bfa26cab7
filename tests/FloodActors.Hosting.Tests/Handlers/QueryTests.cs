using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests queries between nodes that <c>AddFloodNode</c> has started.</summary>
public sealed partial class QueryTests : IAsyncLifetime
{
    private readonly List<IHost> _hosts = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_hosts.Select(async host =>
    {
        await host.StopAsync();
        host.Dispose();
    }));

    [Fact]
    public async Task Queries_over_several_links_write_no_key_and_carry_large_values()
    {
        var nodes = await StartChainAsync(3);
        foreach (var node in nodes) await node.AnswerAsync("echo", (string text) => Task.FromResult(text));
        await UntilRespondersAsync(nodes[0], 3);

        var results = await Task.WhenAll(Enumerable.Range(0, 50).Select(
            i => nodes[0].AskAllAsync<string, string>("echo", $"{i}", Eventually.DefaultTimeout)));
        var large = await nodes[0].AskAllAsync<string, string>("echo", new('x', 30_000), Eventually.DefaultTimeout);

        Assert.All(results, (result, i) => Assert.Equal([$"{i}", $"{i}", $"{i}"], result.Answers.Values));
        Assert.Equal([30_000, 30_000, 30_000], large.Answers.Values.Select(text => text.Length));
        foreach (var node in nodes)
            Assert.Empty(await node.Topic<System.Text.Json.JsonElement>("$flood.letters").ListLatestAsync());
        var tooLarge = await Assert.ThrowsAsync<InvalidOperationException>(
            () => nodes[0].AskAllAsync<string, string>("echo", new('x', 40_000), Eventually.DefaultTimeout));
        Assert.Contains("Use a topic", tooLarge.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Endless_value_is_stopped_at_the_message_size_limit()
    {
        var node = (await StartChainAsync(1))[0];
        var produced = 0;
        await node.AnswerAsync("numbers", (int _) => Task.FromResult(Endless()));

        await Assert.ThrowsAsync<InvalidOperationException>(
            () => node.AskAllAsync<IEnumerable<int>, int>("sum", Endless(), Eventually.DefaultTimeout));
        await Assert.ThrowsAsync<ArgumentException>(() => node.DescribeAsync(Endless()));
        var answers = await node.AskAllAsync<int, int[]>("numbers", 0, Eventually.DefaultTimeout);

        Assert.Contains("too large", Assert.Single(answers.Failed).Value, StringComparison.Ordinal);
        Assert.InRange(produced, 1, node.Settings.MaxMessageSize);

        // Each number takes ten bytes. The sequence ends only so that a failing test cannot exhaust the memory.
        IEnumerable<int> Endless()
        {
            while (Interlocked.Increment(ref produced) <= node.Settings.MaxMessageSize) yield return 123_456_789;
        }
    }

    [Fact]
    public async Task Query_to_one_node_returns_its_answer_or_says_why_there_is_none()
    {
        var nodes = await StartChainAsync(2);
        await nodes[0].AnswerAsync<int, int>("half", _ => throw new InvalidOperationException("wrong node"));
        await nodes[1].AnswerAsync("half", (int number) => number switch
        {
            0 => new TaskCompletionSource<int>().Task,
            1 => throw new ArgumentException("odd"),
            _ => Task.FromResult(number / 2),
        });
        await UntilRespondersAsync(nodes[0], 2);
        var other = (await nodes[0].NodesAsync()).Single(node => !node.IsSelf);

        Assert.Equal(21, await nodes[0].AskAsync<int, int>(other, "half", 42, Eventually.DefaultTimeout));
        var failed = await Assert.ThrowsAsync<InvalidOperationException>(
            () => nodes[0].AskAsync<int, int>(other, "half", 1, Eventually.DefaultTimeout));
        Assert.EndsWith("'half': odd", failed.Message, StringComparison.Ordinal);
        var brief = TimeSpan.FromMilliseconds(100);
        await Assert.ThrowsAsync<TimeoutException>(() => nodes[0].AskAsync<int, int>(other, "half", 0, brief));
        var unknown = await Assert.ThrowsAsync<InvalidOperationException>(
            () => nodes[0].AskAsync<int, int>(other, "twice", 1, brief));
        Assert.Contains("AnswerAsync", unknown.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Answer_takes_a_new_path_when_the_relay_of_its_question_is_gone_and_the_responder_runs_once()
    {
        var nodes = await StartChainAsync(3);
        var (calls, answer) = (0, new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously));
        await nodes[2].AnswerAsync("slow", (int _) =>
        {
            Interlocked.Increment(ref calls);
            return answer.Task;
        });
        await UntilRespondersAsync(nodes[0], 1);
        var query = nodes[0].AskAllAsync<int, int>("slow", 0, Eventually.DefaultTimeout);
        await Eventually.Holds(() => calls > 0, "the responder runs");

        await _hosts[1].StopAsync();
        await Eventually.HoldsAsync(async () => (await nodes[2].StatsAsync()).Peers == 0, "the link is gone");
        answer.SetResult(7);
        await Eventually.HoldsAsync(
            async () => (await nodes[2].StatsAsync()).AddressedDropped > 0, "the first attempt is dropped");
        await nodes[2].ConnectAsync(TestHostHelpers.AddressOf(_hosts[0]));

        Assert.Equal(7, Assert.Single((await query).Answers).Value);
        Assert.Equal(1, calls);
    }

    [Theory]
    [InlineData(null, 100)]
    [InlineData("3", 3)]
    [InlineData("250", 250)]
    public async Task Queries_beyond_the_limit_wait_for_their_turn_and_delay_no_other_responder(
        string? setting, int limit)
    {
        var nodes = await StartChainAsync(2, setting is null ? [] : [("MaxConcurrentQueries", setting)]);
        await Task.WhenAll(nodes.Select(node => node.WhenConnectedAsync()));
        var held = new HeldResponder();
        await nodes[1].AnswerAsync<string, string>("held", held.AnswerAsync);
        await nodes[1].AnswerAsync("echo", (string text) => Task.FromResult(text));
        var other = (await nodes[0].AskAllAsync<string, string>("echo", "", Eventually.DefaultTimeout)).Answers.Keys;
        string[] questions = [.. Enumerable.Range(0, 300).Select(i => $"{i}")];

        var answers = Task.WhenAll(questions.Select(text => AskAsync(nodes[0], other.Single(), "held", text)));
        await Eventually.Holds(() => held.Questions.Count >= limit, "the responder is at its limit");
        Assert.Equal("free", await AskAsync(nodes[0], other.Single(), "echo", "free"));
        Assert.Equal(limit, held.Questions.Count);
        held.Release();

        Assert.Equal(questions, await answers);
        Assert.Equal(questions.Length, held.Questions.Count);
    }

    [Fact]
    public async Task Waiting_queries_run_in_order_and_one_that_has_timed_out_never_runs()
    {
        var (node, self, held, _) = await StartBusyResponderAsync();
        var waiting = Task.WhenAll(AskAsync(node, self, "held", "a"), AskAsync(node, self, "held", "b"));
        var late = node.AskAsync<string, string>(self, "held", "late", TimeSpan.FromMilliseconds(1));
        await Assert.ThrowsAsync<TimeoutException>(() => late);
        // The caller's timeout can end just before the responder's, so a longer one passes too.
        await Assert.ThrowsAsync<TimeoutException>(
            () => node.AskAsync<string, string>(self, "held", "later", TimeSpan.FromMilliseconds(100)));

        held.Release();
        await Task.WhenAll(waiting, AskAsync(node, self, "held", "c"));

        Assert.Equal(["first", "a", "b", "c"], held.Questions.Where(text => text != "later"));
    }

    [Fact]
    public async Task After_a_missed_timeout_excess_queries_fail_with_the_reason_and_patient_ones_still_wait()
    {
        var (node, self, held, _) = await StartBusyResponderAsync();
        var patient = AskAsync(node, self, "held", "patient");
        Exception? error = null;

        await Eventually.HoldsAsync(
            async () => (error = await Record.ExceptionAsync(AskImpatientlyAsync)) is not TimeoutException,
            "a query fails before its timeout");
        held.Release();

        Assert.Contains("overloaded", Assert.IsType<InvalidOperationException>(error).Message);
        Assert.Equal("patient", await patient);
        Assert.Equal(["first", "patient"], held.Questions);

        Task AskImpatientlyAsync() => node.AskAsync<string, string>(self, "held", "", TimeSpan.FromMilliseconds(300));
    }

    [Fact]
    public async Task Full_queue_refuses_a_query_and_names_the_setting()
    {
        var (node, self, held, _) = await StartBusyResponderAsync();
        var large = new string('x', 3 << 20);
        var waiting = Task.WhenAll(Enumerable.Range(0, 10).Select(_ => AskAsync(node, self, "held", large)));

        var refused = await Assert.ThrowsAsync<InvalidOperationException>(() => AskAsync(node, self, "held", large));
        var small = AskAsync(node, self, "held", "small");
        held.Release();

        Assert.Contains("flood.max-concurrent-queries", refused.Message, StringComparison.Ordinal);
        await Task.WhenAll(waiting, small);
    }

    [Fact]
    public async Task Responders_share_the_memory_for_waiting_queries_but_not_their_turns()
    {
        var (node, self, held, _) = await StartBusyResponderAsync();
        await node.AnswerAsync<string, string>("other", held.AnswerAsync);
        var large = new string('x', 3 << 20);
        var waiting = Task.WhenAll(Enumerable.Range(0, 10).Select(_ => AskAsync(node, self, "held", large)));
        await Eventually.HoldsAsync(async () => (await node.NodesAsync())[0].Answers.Count == 2, "both are known");

        var running = AskAsync(node, self, "other", large);
        await Assert.ThrowsAsync<InvalidOperationException>(() => AskAsync(node, self, "other", large));
        held.Release();

        await Task.WhenAll(waiting, running);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Burst_of_answers_that_overflows_the_link_arrives_and_runs_each_query_once()
    {
        const int Count = 6000;
        var nodes = await StartChainAsync(2, ("MaxConcurrentQueries", $"{Count}"));
        var (held, padding) = (new HeldResponder(), new string('x', 5000));
        await nodes[1].AnswerAsync("held", async (string text) => await held.AnswerAsync(text) + padding);
        await UntilRespondersAsync(nodes[0], 1);
        var other = (await nodes[0].NodesAsync()).Single(node => !node.IsSelf);
        var answers = Task.WhenAll(Enumerable.Range(0, Count).Select(i => AskAsync(nodes[0], other, "held", $"{i}")));
        await Eventually.Holds(() => held.Questions.Count >= Count, "every question has arrived");

        held.Release();

        await answers;
        Assert.Equal(Count, held.Questions.Count);
    }

    [Fact]
    public async Task Disposing_a_responder_fails_its_waiting_queries()
    {
        var (node, self, held, registration) = await StartBusyResponderAsync();
        var waiting = AskAsync(node, self, "held", "waiting");

        await registration.DisposeAsync();

        var failed = await Assert.ThrowsAsync<InvalidOperationException>(() => waiting);
        Assert.Contains("no longer answers", failed.Message, StringComparison.Ordinal);
        Assert.Equal(["first"], held.Questions);
    }

    [Fact]
    public async Task Concurrent_queries_arrive_after_the_values_that_their_callers_have_published()
    {
        var nodes = await StartChainAsync(2);
        await nodes[1].AnswerAsync(
            "read", async (string key) => (await nodes[1].Topic<string>("values").KeyedMessageAsync(key))?.AsText());
        await UntilRespondersAsync(nodes[0], 1);
        var other = (await nodes[0].NodesAsync()).Single(node => !node.IsSelf);

        await Parallel.ForAsync(0, 500, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (i, _) =>
        {
            var append = nodes[0].Topic<string>("values").AppendAsync($"{i}", key: $"{i}");
            Assert.Equal($"{i}", await AskAsync(nodes[0], other, "read", $"{i}"));
            await append;
        });
    }

    [Fact]
    public async Task Query_from_a_stopped_node_fails_without_waiting_for_its_timeout()
    {
        var (node, self, _, _) = await StartBusyResponderAsync();
        await _hosts[0].StopAsync();

        await Assert.ThrowsAnyAsync<ObjectDisposedException>(() => AskAsync(node, self, "held", ""));
    }

    private static Task<string> AskAsync(Flood flood, FloodNode node, string name, string question) =>
        flood.AskAsync<string, string>(node, name, question, Eventually.DefaultTimeout);

    /// <summary>Starts a node whose responder "held" answers one query at a time, and is busy with "first".</summary>
    private async Task<(Flood, FloodNode, HeldResponder, IAsyncDisposable)> StartBusyResponderAsync()
    {
        var (node, held) = ((await StartChainAsync(1, ("MaxConcurrentQueries", "1")))[0], new HeldResponder());
        var registration = await node.AnswerAsync<string, string>("held", held.AnswerAsync);
        _ = node.AskAllAsync<string, string>("held", "first", Eventually.DefaultTimeout);
        await Eventually.Holds(() => !held.Questions.IsEmpty, "the responder runs");
        return (node, (await node.NodesAsync())[0], held, registration);
    }

    private static Task UntilRespondersAsync(Flood flood, int count) => Eventually.HoldsAsync(
        async () => await flood.NodesAsync() is var nodes && nodes.All(node => node.Since is not null)
            && nodes.Count(node => node.Answers.Count > 0) == count,
        "all nodes and responders are known");

    private async Task<List<Flood>> StartChainAsync(int count, params (string, string)[] settings)
    {
        for (var i = 0; i < count; i++)
        {
            var builder = TestHostBuilder.Create();
            builder.Services.AddFloodNode(TestHostHelpers.Configuration(
                i == 0 ? [.. settings] : [.. settings, ("Peers", TestHostHelpers.AddressOf(_hosts[^1]))]));
            _hosts.Add(builder.Build());
            await _hosts[^1].StartAsync();
        }
        return [.. _hosts.Select(host => host.Services.GetRequiredService<Flood>())];
    }

    /// <summary>Records each question, and echoes it once the test has released the responder.</summary>
    private sealed class HeldResponder
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ConcurrentQueue<string> Questions { get; } = [];

        public void Release() => _released.SetResult();

        public async Task<string> AnswerAsync(string question)
        {
            Questions.Enqueue(question);
            await _released.Task;
            return question;
        }
    }
}
