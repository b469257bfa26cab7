using System.Text.Json;
using FloodActors.Queries;
using FloodActors.Wire;

namespace FloodActors.Groups.Tests;

public sealed class ScatterGatherTests : InFolder
{
    [Fact]
    public async Task Query_reaches_indirect_nodes_and_reports_failed_and_silent_ones()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var middle = new DurableNode("middle", Folder, first).Start();
        await using var last = new DurableNode("last", Folder, middle).Start();
        var never = new TaskCompletionSource<string>();
        foreach (var node in new[] { first, middle, last })
            await AnswerAsync(node, "name", _ => Task.FromResult(node.Flood.Settings.NodeName));
        await AnswerAsync(first, "trouble", _ => throw new InvalidOperationException("broken"));
        await AnswerAsync(middle, "trouble", _ => never.Task);
        await AnswerAsync(last, "trouble", order => Task.FromResult(order.Customer));
        await Eventually.HoldsAsync(
            async () => (await first.Flood.NodesAsync()).Count(node => node.Answers.Count == 2) == 3,
            "the first node knows all responders");

        var names = await AskAsync(first, "name", Eventually.DefaultTimeout);
        Assert.True(names.IsComplete);
        Assert.Equal(["first", "last", "middle"], names.Answers.Values.Order());
        Assert.All(names.Answers, answer => Assert.Equal(answer.Key.Name, answer.Value));

        // Both of the next queries wait for a timeout, so they run concurrently.
        var unanswered = AskAsync(first, "nobody answers this", Eventually.DefaultTimeout);
        var some = await AskAsync(first, "trouble", TimeSpan.FromSeconds(3));
        Assert.Equal("Ann", Assert.Single(some.Answers).Value);
        Assert.Equal("broken", Assert.Single(some.Failed).Value);
        Assert.Equal("middle", Assert.Single(some.Silent).Name);
        Assert.False(some.IsComplete);

        Assert.Empty((await unanswered).Answers);
        foreach (var node in new[] { first, middle, last })
            Assert.False(await node.Flood.Topic<JsonElement>("$flood.letters").ReadAsync().AnyAsync());
    }

    [Fact]
    public async Task Question_that_still_waits_for_its_link_is_not_queued_again()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var last = new DurableNode("last", Folder, first).Start();
        await AnswerAsync(last, "name", _ => Task.FromResult("last"));
        await Eventually.HoldsAsync(
            async () => (await first.Flood.NodesAsync()).Any(node => node.Answers.Count > 0), "the responder is known");
        var queue = await first.Flood.Invoke(node =>
        {
            var stalled = node.State.Peers[0].Outbox.EnsureAddressed();
            stalled.Enqueue([], position: long.MaxValue, keyChange: 0, sender: null, ticket: null);
            return stalled;
        });

        await AskAsync(first, "name", TimeSpan.FromSeconds(2));

        Assert.InRange(await first.Flood.Invoke(_ => queue.Count - 1), 0, 1);
    }

    [Fact]
    public async Task Answer_waits_for_its_link_only_for_the_time_that_its_responder_has_left()
    {
        const int TimeoutMs = 300_000, AnswerBytes = 10_000;
        await using var first = new DurableNode("first", Folder).Start();
        await using var last = new DurableNode("last", Folder, first).Start();
        var returnedAt = 0L;
        await AnswerAsync(last, "name", async _ =>
        {
            await Task.Delay(1000);
            await last.Flood.Invoke(node =>
            {
                // This record stalls the queue until it expires.
                node.State.Peers[0].Outbox.EnsureAddressed().Enqueue(
                    [], position: long.MaxValue, keyChange: 0, sender: null, new(0, TimeoutMs / 2, node.At.Now));
                return returnedAt = node.At.Now;
            });
            return new string('x', AnswerBytes);
        });
        await Eventually.HoldsAsync(
            async () => (await first.Flood.NodesAsync()).Any(node => node.Answers.Count > 0), "the responder is known");
        _ = AskAsync(first, "name", TimeSpan.FromMilliseconds(TimeoutMs));
        await Eventually.HoldsAsync(
            () => last.Flood.Invoke(node => node.State.Peers[0].Outbox.Addressed?.Bytes > AnswerBytes),
            "the answer is queued");

        var shed = await last.Flood.Invoke(node =>
        {
            var (peer, later, count) = (node.State.Peers[0], returnedAt + TimeoutMs - 100, 0);
            do count += peer.Outbox.Addressed!.Shed(peer, later);
            while (peer.Outbox.Addressed.TryDequeue(peer, later, out _));
            return count;
        });

        Assert.Equal(2, shed);
    }

    [Fact]
    public async Task Relayed_answer_has_only_the_time_that_its_question_has_left()
    {
        const int TimeoutMs = 600_000, WaitedMs = 300_000;
        await using var first = new DurableNode("first", Folder).Start();
        await using var middle = new DurableNode("middle", Folder, first).Start();
        await using var last = new DurableNode("last", Folder, middle).Start();
        await middle.Flood.NodesAsync();
        await AnswerAsync(last, "name", _ => Task.FromResult("last"));
        await Eventually.HoldsAsync(
            async () => (await AskAsync(first, "name", Eventually.DefaultTimeout)).Answers.Count > 0, "last answers");
        long elapsedMs = 0;
        await Intercept(last, question => AddressedRecord.Read(question.Encode(), WaitedMs));
        await Intercept(first, answer =>
        {
            elapsedMs = Math.Max(elapsedMs, answer.ElapsedMs);
            return answer;
        });

        await AskAsync(first, "name", TimeSpan.FromMilliseconds(TimeoutMs));

        Assert.InRange(elapsedMs, WaitedMs, TimeoutMs);

        static Task Intercept(DurableNode at, Func<AddressedRecord, AddressedRecord> map) => at.Flood.Invoke(node =>
        {
            var receive = node.State.Addressed.Receivers[DirectMessage.Topic];
            return node.State.Addressed.Receivers[DirectMessage.Topic] = record => receive(map(record));
        });
    }

    [Fact]
    public async Task Scatter_gather_supports_large_requests_to_peers_and_concurrent_requests_to_indirect_nodes()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var middle = new DurableNode("middle", Folder, first).Start();
        await AnswerAsync(middle, "name", order => Task.FromResult($"{order.Customer.Length}"));
        await Eventually.HoldsAsync(
            async () => (await first.Flood.NodesAsync()).Any(node => node.Answers.Count > 0), "the responder is known");
        var large = new Order(1, new string('x', 20_000));
        var answered = await first.Flood.AskAllAsync(
            "name", large, Eventually.DefaultTimeout, OrderJson.Default.Order, OrderJson.Default.String);
        Assert.Equal("20000", Assert.Single(answered.Answers).Value);

        await using var last = new DurableNode("last", Folder, middle).Start();
        await AnswerAsync(last, "far", order => Task.FromResult($"{order.Number}"));
        await Eventually.HoldsAsync(
            async () => (await first.Flood.NodesAsync()).Count(node => node.Answers.Count > 0) == 2,
            "both responders are listed");
        var all = await Task.WhenAll(Enumerable.Range(0, 90).Select(number => first.Flood.AskAllAsync(
            "far", new Order(
                number, ""), Eventually.DefaultTimeout, OrderJson.Default.Order, OrderJson.Default.String)));
        Assert.Equal(
            Enumerable.Range(0, 90).Select(number => $"{number}"), all.Select(one => one.Answers.Single().Value));
    }

    [Fact]
    public async Task Query_reaches_a_peer_that_has_only_just_registered_its_responder()
    {
        await using var asker = new DurableNode("asker", Folder).Start();
        await using var responder = new DurableNode("responder", Folder, asker).Start();
        await Task.WhenAll(asker.Flood.WhenConnectedAsync(), responder.Flood.WhenConnectedAsync());
        for (var i = 0; i < 20; i++)
        {
            // In every second round, the local responder prevents the wait for a first responder.
            if (i % 2 == 1) await AnswerAsync(asker, $"query {i}", _ => Task.FromResult("local"));
            await AnswerAsync(responder, $"query {i}", _ => Task.FromResult("remote"));
            Assert.Contains("remote", (await AskAsync(asker, $"query {i}", Eventually.DefaultTimeout)).Answers.Values);
        }
    }

    [Fact]
    public async Task Tuples_fields_private_setters_and_null_survive_the_round_trip()
    {
        await using var asker = new DurableNode("asker", Folder).Start();
        await using var responder = new DurableNode("responder", Folder, asker).Start();
        await Task.WhenAll(asker.Flood.WhenConnectedAsync(), responder.Flood.WhenConnectedAsync());
        await responder.Flood.AnswerAsync(
            "position",
            ((int Count, string Owner) question) => Task.FromResult(ReplyWithFieldAndPrivateSetter.Of(question)));
        await responder.Flood.AnswerAsync("null", (string? question) => Task.FromResult(question));
        // Topics refuse an interface type, but a query accepts it.
        await responder.Flood.AnswerAsync(
            "owner", (int _) => Task.FromResult<IReplyWithOwner>(ReplyWithFieldAndPrivateSetter.Of((1, "Bob"))));

        var position = await AskOneAsync<(int, string), ReplyWithFieldAndPrivateSetter>("position", (7, "Ann"));
        Assert.Equal((7, "Ann"), (position.Count, position.Owner));
        Assert.Null(await AskOneAsync<string?, string?>("null", null));
        Assert.Equal("""{"owner":"Bob"}""", (await AskOneAsync<int, JsonElement>("owner", 0)).GetRawText());

        async Task<TAnswer> AskOneAsync<TQuestion, TAnswer>(string name, TQuestion question) => Assert.Single(
            (await asker.Flood.AskAllAsync<TQuestion, TAnswer>(name, question, Eventually.DefaultTimeout)).Answers)
                .Value;
    }

    [Fact]
    public async Task Question_above_the_limit_of_an_addressed_message_reaches_a_peer()
    {
        await using var asker = new DurableNode("asker", Folder).Start();
        await using var responder = new DurableNode("responder", Folder, asker).Start();
        await Task.WhenAll(asker.Flood.WhenConnectedAsync(), responder.Flood.WhenConnectedAsync());
        await responder.Flood.AnswerAsync("length", (string text) => Task.FromResult(text.Length));

        var all = await asker.Flood.AskAllAsync<string, int>("length", new('x', 40_000), Eventually.DefaultTimeout);

        Assert.Equal(40_000, Assert.Single(all.Answers).Value);
    }

    [Fact]
    public void Other_requests_evict_the_id_of_an_answered_request_but_not_of_a_waiting_one()
    {
        var requests = new RequestDeduplicator();
        var ids = Enumerable.Range(0, RequestDeduplicator.MaxReleased + 2).Select(_ => DirectMessage.NewId()).ToList();
        Assert.True(ids.All(requests.TryAdd));

        foreach (var id in ids.Skip(1)) requests.Release(id, lifetimeMs: 1000, now: 0);

        Assert.Equal([ids[1]], ids.FindAll(requests.TryAdd));
    }

    private static Task<IAsyncDisposable> AnswerAsync(
        DurableNode node, string name, Func<Order, Task<string>> answer) =>
        node.Flood.AnswerAsync(name, answer, OrderJson.Default.Order, OrderJson.Default.String);

    private static Task<FloodAnswers<string>> AskAsync(DurableNode node, string name, TimeSpan within) =>
        node.Flood.AskAllAsync(name, new Order(1, "Ann"), within, OrderJson.Default.Order, OrderJson.Default.String);

    private interface IReplyWithOwner
    {
        string Owner { get; }
    }

    private sealed class ReplyWithFieldAndPrivateSetter : IReplyWithOwner
    {
        public int Count;

        public string Owner { get; private set; } = "";

        public static ReplyWithFieldAndPrivateSetter Of((int Count, string Owner) values) =>
            new() { Count = values.Count, Owner = values.Owner };
    }
}
