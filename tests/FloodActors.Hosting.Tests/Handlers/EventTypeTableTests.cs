using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using Akka.Actor.Dsl;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Checks the reference's table of message types, for every way of sending and every form of reader.</summary>
[Trait("Tier", "Integration")]
public sealed class EventTypeTableTests : EventTypeTest
{
    private const string Deliver = "Deliver";
    private const string PassOver = "Pass over";
    private const string Undecodable = "Undecodable";

    private static readonly string[][] Table =
    [
        .. File.ReadLines(Repository.PathOf("docs/reference/serialization.md"))
            .SkipWhile(line => !line.StartsWith("| Message | Reader of", StringComparison.Ordinal))
            .TakeWhile(line => line.StartsWith('|')).Where(line => !line.StartsWith("|-", StringComparison.Ordinal))
            .Select(line => line.Replace("`", "").Trim('|').Split('|', StringSplitOptions.TrimEntries)),
    ];

    // A message's Id is the index of its row. A cell without an entry has been passed over, or is still waiting.
    private readonly ConcurrentDictionary<(string Form, string Column, int Row), string> _outcomes = [];
    private readonly List<(string Form, string Column)> _readers = [];
    private readonly List<Func<Task>> _polls = [];

    public enum Sending
    {
        Publish,
        PublishAsBaseType,
        PublisherService,
        Append,
        RegisteredCodec,
        MapWrite,
    }

    [Theory]
    [InlineData(Sending.Publish), InlineData(Sending.PublishAsBaseType), InlineData(Sending.PublisherService)]
    [InlineData(Sending.Append), InlineData(Sending.RegisteredCodec), InlineData(Sending.MapWrite)]
    public async Task Every_reader_follows_the_table(Sending way)
    {
        var publisher = await StartAsync(way == Sending.RegisteredCodec ? RegisterCodecs : null);
        var node = await StartAsync();
        await AddReadersAsync<Shop.Paid>(node, way, "Reader of Paid");
        await AddReadersAsync<Shop.PaidByCard>(node, way, "Reader of PaidByCard");
        await AddReadersAsync<Shop.Refunded>(node, way, "Reader of Refunded");
        await AddReadersAsync<Shop.OrderEvent>(node, way, "Reader of OrderEvent");
        await AddReadersAsync<Unrelated>(node, way, "Reader without a family");
        Assert.Equal(Table[0][1..], _readers.Select(reader => reader.Column).Distinct());

        for (var row = 1; row < Table.Length; row++) await SendRowAsync(publisher, way, row);
        // No reader passes over this last message, so it shows that a reader has finished.
        await SendAsync<NewerShop.OrderEvent, NewerShop.Shipped>(publisher, Sending.Publish, new(0), KeyOf(way, 0));

        await Eventually.HoldsAsync(HaveAllFinishedAsync, "every reader has finished");
        Assert.All(_readers, reader => Assert.Equal(
            Table.Skip(1).Select(row => $"{row[0]}: {Expected(row, reader.Form, reader.Column)}"),
            Table.Index().Skip(1).Select(row =>
                $"{row.Item[0]}: {_outcomes.GetValueOrDefault((reader.Form, reader.Column, row.Index), PassOver)}")));
    }

    /// <summary>A map reads what other readers pass over on a guess, as the text below the table says.</summary>
    private static string Expected(string[] row, string form, string column)
    {
        var cell = row[Array.IndexOf(Table[0], column)];
        var isGuess = row[0] == "Refunded" || row[0].StartsWith("No type", StringComparison.Ordinal);
        return form == "map" && cell == PassOver && isGuess ? Deliver : cell;
    }

    private static void RegisterCodecs(IServiceCollection services) => services
        .AddSingleton(FloodCodec.Json<Shop.Paid>()).AddSingleton(FloodCodec.Json<Shop.PaidByCard>())
        .AddSingleton(FloodCodec.Json<Shop.Placed>()).AddSingleton(FloodCodec.Json<Shop.Refunded>())
        .AddSingleton(FloodCodec.Json<NewerShop.Shipped>());

    private static string? KeyOf(Sending way, int row) =>
        way == Sending.MapWrite ? row.ToString(CultureInfo.InvariantCulture) : null;

    private Task SendRowAsync(Flood flood, Sending way, int row)
    {
        var key = KeyOf(way, row);
        return Table[row][0] switch
        {
            "Paid" => SendAsync<Shop.OrderEvent, Shop.Paid>(flood, way, new(row, 2), key),
            "PaidByCard" => SendAsync<Shop.OrderEvent, Shop.PaidByCard>(flood, way, new(row, 2, "4"), key),
            "Placed" => SendAsync<Shop.OrderEvent, Shop.Placed>(flood, way, new(row, "Ann"), key),
            // A topic of the base type rejects a type that is not listed.
            "Refunded" => SendAsync<Shop.Refunded, Shop.Refunded>(flood, way, new(row, 2), key),
            "Shipped" => SendAsync<NewerShop.OrderEvent, NewerShop.Shipped>(flood, way, new(row), key),
            var untyped => SendAsync<JsonElement, JsonElement>(
                flood, way, JsonElement.Parse(untyped.Replace("No type: {\"Id\":1", $"{{\"Id\":{row}")), key),
        };
    }

    private Task SendAsync<TBase, T>(Flood flood, Sending way, T value, string? key)
        where T : TBase => way switch
    {
        _ when key is not null => flood.Topic<T>("events").AppendAsync(value, key).OrThrow(),
        Sending.Append => flood.Topic<T>("events").AppendAsync(value).OrThrow(),
        Sending.PublishAsBaseType => flood.Topic<TBase>("events").PublishAsync(value),
        Sending.PublisherService => Services.GetRequiredService<IFloodPublisher>().PublishAsync("events", value),
        _ => flood.Topic<T>("events").PublishAsync(value),
    };

    private async Task AddReadersAsync<T>(Flood flood, Sending way, string column)
    {
        var (topic, name) = (flood.Topic<T>("events"), typeof(T).Name);
        var lambda = Add("lambda", column);
        await topic.SubscribeAsync(
            Handler<T>(lambda), new() { OnUndecodable = refused => lambda(refused.Message, Undecodable) });

        var actor = Add("actor", column);
        await topic.SubscribeAsync(Services.GetRequiredService<ActorSystem>().ActorOf(dsl =>
        {
            dsl.Receive<TopicMessage<T>>((read, _) => actor(read.Message, Deliver));
            dsl.Receive<MessageUndecodable>((refused, _) => actor(refused.Message, Undecodable));
        }));

        if (way == Sending.MapWrite)
        {
            _readers.Add(("map", column));
            var map = await topic.MapAsync();
            map.Changed += change => Record(change.Key, Deliver);
            var open = (await flood.FindOpenMapsAsync())["events"].Single(one => one.ValueType == typeof(T));
            _polls.Add(() =>
            {
                foreach (var key in open.Undecodable.Keys) Record(key, Undecodable);
                return Task.CompletedTask;
            });
            return;
        }

        var (durable, group) = (Add("durable", column), Add("group", column));
        var subscription = await topic.SubscribeAsync(Handler<T>(durable), new() { DurableName = name });
        var member = await topic.ConsumeAsync(
            $"{name}-group", Handler<T>(group), new() { MaxAttempts = 1, MaxConcurrency = 1 });
        _polls.Add(async () =>
        {
            foreach (var letter in await subscription.DeadLetters.ListAsync()) durable(letter.Message, Undecodable);
            foreach (var letter in await member.DeadLetters.ListAsync()) group(letter.Message, Undecodable);
        });

        void Record(string key, string outcome) =>
            _outcomes[("map", column, int.Parse(key, CultureInfo.InvariantCulture))] = outcome;
    }

    private static Func<MessageContext<T>, Task> Handler<T>(Action<FloodMessage, string> record) => context =>
    {
        record(context.Message, Deliver);
        return Task.CompletedTask;
    };

    private Action<FloodMessage, string> Add(string form, string column)
    {
        _readers.Add((form, column));
        return (message, outcome) =>
            _outcomes[(form, column, JsonElement.Parse(message.Body.Span).GetProperty("Id").GetInt32())] = outcome;
    }

    private async Task<bool> HaveAllFinishedAsync()
    {
        foreach (var poll in _polls) await poll();
        // A group keeps no order between keys, so its last message can overtake others.
        return _readers.TrueForAll(reader => _outcomes.ContainsKey((reader.Form, reader.Column, 0)))
            && _readers.Where(reader => reader.Form == "group").All(reader => Table.Index().Skip(1).All(row =>
                row.Item[Array.IndexOf(Table[0], reader.Column)] == PassOver
                || _outcomes.ContainsKey((reader.Form, reader.Column, row.Index))));
    }

    public sealed record Unrelated(int Id);
}
