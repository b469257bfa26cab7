using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using NewtonsoftJson = Newtonsoft.Json;

namespace FloodActors.Tests.Topics;

/// <summary>The reader's codec decides, except for values that an earlier release wrote without that codec.</summary>
public sealed class CodecFallbackTests : IAsyncLifetime
{
    private const string Undecodable = "undecodable";

    private static readonly JsonSerializerOptions Snake =
        new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    private static readonly JsonSerializerOptions Cents = new()
    {
        Converters = { new CentsConverter() },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(type =>
        {
            foreach (var member in type.Properties) member.ShouldSerialize = (_, value) => value is not null;
        }),
    };

    private readonly string _node = $"node-{Guid.NewGuid():N}";
    private readonly AkkaLogCollector _log = new();
    private readonly Channel<object> _received = Channel.CreateUnbounded<object>();
    private readonly ActorSystem _system;
    private readonly Flood _flood;
    private object? _registered;

    public CodecFallbackTests()
    {
        _system = ActorSystem.Create("codecs", BootstrapSetup.Create()
            .WithConfig($"flood.node-name = {_node}, akka {{ loggers = [], stdout-loglevel = OFF }}")
            .And(new FloodCodecSetup((_, type) => type.IsInstanceOfType(_registered) ? _registered : null)));
        _flood = Flood.Get(_system);
        _log.Subscribe(_system, typeof(Warning));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task Converter_applies_beside_a_null_and_an_extra_member()
    {
        await RegisterAsync(FloodCodec.Json<Price>(Cents));
        var (sent, price) = (new { Amount = 995, Note = (string?)null, Extra = 1 }, new Price(9.95m));

        Assert.Equal(price, await PublishAsync(price));
        Assert.Equal(price, await PublishAsync(JsonSerializer.SerializeToElement(sent)));
        Assert.Equal(0, Count("ambiguous"));

        // The default codec writes an amount of 995 in the same way.
        Assert.Equal(price, await PublishAsync(sent));
        Assert.Equal(price, await FromEarlierReleaseAsync(sent));
        Assert.Equal((2, 0), (Count("ambiguous"), Count("fallback")));
        Assert.Contains("flood.messages.ambiguous", Assert.Single(await WarningsAsync()));
    }

    [Fact]
    public async Task Earlier_value_that_a_converter_cannot_have_written_is_read_whole()
    {
        await RegisterAsync(FloodCodec.Json<Price>(Cents));
        Assert.Equal(new Price(9.95m), await FromEarlierReleaseAsync(new Price(9.95m)));
        Assert.Equal(Undecodable, await PublishAsync(new Price(9.95m), FloodCodec.Json<Price>()));
    }

    [Fact]
    public async Task Newtonsoft_codec_reads_the_member_that_it_renames()
    {
        var settings = new NewtonsoftJson.JsonSerializerSettings
        {
            NullValueHandling = NewtonsoftJson.NullValueHandling.Ignore,
        };
        await RegisterAsync(new TextualCodec<Customer>(
            "json", value => NewtonsoftJson.JsonConvert.SerializeObject(value, settings),
            json => NewtonsoftJson.JsonConvert.DeserializeObject<Customer>(json)!));
        var (sent, customer) = (new { customer_id = "c17", Name = (string?)null }, new Customer("c17", null));

        Assert.Equal(customer, await PublishAsync(sent));
        Assert.Equal(customer, await FromEarlierReleaseAsync(sent));
        Assert.Empty(await WarningsAsync());
        Assert.Equal(customer, await FromEarlierReleaseAsync(customer));
    }

    [Theory]
    [InlineData("json"), InlineData("signed")]
    public async Task Refusal_is_bypassed_only_for_the_default_format_of_an_earlier_release(string name)
    {
        await RegisterAsync(SigningCodec(name));
        var price = new Price(5);

        Assert.Equal(price, await PublishAsync(price));
        Assert.Equal(Undecodable, await PublishAsync(price, FloodCodec.Json<Price>()));
        Assert.Equal(Undecodable, await PublishAsync(JsonSerializer.SerializeToElement(price)));
        Assert.Equal(Undecodable, await FromEarlierReleaseAsync(new { Amount = 5, Signature = "wrong" }, name));

        Assert.Equal(price, await FromEarlierReleaseAsync(price));
        Assert.Equal(price, await FromEarlierReleaseAsync(price));
        Assert.Equal(2, Count("fallback"));
        Assert.Single(await WarningsAsync(), warning => warning.Contains("flood.messages.fallback"));
    }

    [Fact]
    public async Task Registered_codec_of_strings_refuses_plain_text_of_a_current_node()
    {
        await RegisterAsync(new TextualCodec<string>("signed", text => text, text => text));
        Assert.Equal(Undecodable, await PublishAsync("plain", FloodCodec.Text));
    }

    [Fact]
    public async Task Strict_codec_still_refuses_an_earlier_message_in_its_own_format()
    {
        await RegisterAsync(FloodCodec.Json<Price>(new JsonSerializerOptions(Cents)
        {
            UnmappedMemberHandling = JsonSerializerOptions.Strict.UnmappedMemberHandling,
        }));
        Assert.Equal(Undecodable, await FromEarlierReleaseAsync(new { Amount = 995, Note = (string?)null, Extra = 1 }));
    }

    [Fact]
    public async Task Member_that_a_codec_with_another_name_removes_stays_removed()
    {
        await RegisterAsync(new TextualCodec<Account>(
            "public", value => JsonSerializer.Serialize(value with { Password = null }),
            json => JsonSerializer.Deserialize<Account>(json)!));
        Assert.Equal(new Account(17, 99.5m, null), await FromEarlierReleaseAsync(new Account(17, 99.5m, "secret")));
    }

    [Theory]
    [InlineData("json"), InlineData("compact")]
    public async Task Lossy_codec_changes_no_stored_member_but_removes_secrets_and_the_user_is_told(string name)
    {
        await RegisterAsync(new TextualCodec<Account[]>(
            name,
            all => JsonSerializer.Serialize(
                all.Select(one => new Account(one.AccountId, Math.Round(one.Total), "***")), Snake),
            json => JsonSerializer.Deserialize<Account[]>(json, Snake)!));

        var read = await FromEarlierReleaseAsync(new[] { new Account(17, 99.5m, "secret") });

        Assert.Equal([new Account(17, 99.5m, "***")], (Account[])read);
        Assert.Equal((1, 1), (Count("ambiguous"), Count("fallback")));
        Assert.Single(await WarningsAsync(), warning => warning.Contains("would change its value"));
    }

    [Fact]
    public async Task Codec_that_renames_dictionary_keys_keeps_their_values_and_the_user_is_told()
    {
        await RegisterAsync(new TextualCodec<Dictionary<string, string>>(
            "lower", all => JsonSerializer.Serialize(all.ToDictionary(x => x.Key.ToLowerInvariant(), x => x.Value)),
            json => JsonSerializer.Deserialize<Dictionary<string, string>>(json)!));

        var read = await FromEarlierReleaseAsync(new Dictionary<string, string> { ["A"] = "x" });

        Assert.Equal(new Dictionary<string, string> { ["a"] = "x" }, read);
        Assert.Equal(1, Count("ambiguous"));
    }

    [Fact]
    public async Task Lossy_codec_changes_no_stored_value_without_members()
    {
        await RegisterAsync(new TextualCodec<string>("lower", text => text.ToLowerInvariant(), text => text));
        var payload = TopicValueEncoder.Write(FloodCodec.Text, "Ada", TopicCodecAndKey.Of("t", "text"));
        await _flood.AppendAsync(payload).OrThrow();
        Assert.Equal("Ada", await _received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout));
    }

    [Theory]
    [InlineData("json"), InlineData("signed")]
    public async Task Upgrade_step_of_passing_the_signature_codec_refuses_every_unsigned_value(string name)
    {
        var (codec, price) = (SigningCodec(name), new Price(5));
        _registered = codec;
        await SubscribeAsync(_flood.Topic("t", codec));

        Assert.Equal(Undecodable, await FromEarlierReleaseAsync(price));
        Assert.Equal(Undecodable, await FromEarlierReleaseAsync(price, key: "a"));
        Assert.Equal(price, await FromEarlierReleaseAsync(new Signed(price, "valid"), name));
    }

    [Theory]
    [InlineData("Amount"), InlineData("Cents")]
    public async Task Upgrade_step_of_renaming_a_converted_member_makes_stored_values_unambiguous(string name)
    {
        var codec = FloodCodec.Json<Price>(new JsonSerializerOptions { TypeInfoResolver = new CentsResolver(name) });
        await SubscribeAsync(_flood.Topic("t", codec));
        var isRenamed = name != "Amount";

        Assert.Equal(new Price(isRenamed ? 10 : 0.1m), await FromEarlierReleaseAsync(new Price(10)));
        Assert.Equal(new Price(10), await PublishAsync(new Price(10), codec));
        Assert.Equal(isRenamed ? 0 : 1, Count("ambiguous"));
    }

    [Fact]
    public async Task Upgrade_step_of_turning_off_the_renaming_suits_earlier_nodes_and_still_omits_secrets()
    {
        var codec = FloodCodec.Json<Account>(new JsonSerializerOptions(Snake) { TypeInfoResolver = new Resolver("") });
        await SubscribeAsync(_flood.Topic("t", codec));
        // Earlier nodes use the same options without the subclass.
        var (earlier, account) = (FloodCodec.Json<Account>(Snake), new Account(17, 99.5m, null));
        var written = new ArrayBufferWriter<byte>();
        codec.Encode(account with { Password = "x" }, written);

        Assert.Equal(account, earlier.Decode(written.WrittenMemory));
        Assert.Equal(account, await FromEarlierReleaseAsync(new { account_id = 17, total = 99.5m }));
    }

    [Fact]
    public async Task Warning_about_refused_default_JSON_names_the_recipe_that_reads_both_formats_in_order()
    {
        _registered = SigningCodec("binary");
        var (flood, prices) = (_flood, new ConcurrentQueue<Price>());

        var json = FloodCodec.Json<Price>();
        await flood.Topic<Price>("prices").SubscribeAsync(
            async context => prices.Enqueue(context.Value),
            new SubscriptionOptions
            {
                OnUndecodable = refused =>
                {
                    if (refused.Message.Codec == json.Name) prices.Enqueue(json.Decode(refused.Message.Body));
                },
            });

        for (var i = 0; i < 6; i++)
            await (i % 2 == 0 ? flood.Topic("prices", json) : flood.Topic<Price>("prices")).PublishAsync(new Price(i));
        await Eventually.Holds(() => prices.Count == 6, "both formats are read");
        Assert.Equal([0, 1, 2, 3, 4, 5], prices.Select(price => price.Amount));
        Assert.Contains("docs/reference/serialization.md#changing-a-codec", Assert.Single(await WarningsAsync()));
    }

    [Fact]
    public async Task Named_codec_has_no_fallback()
    {
        await SubscribeAsync(_flood.Topic("t", new TextualCodec<Price>("signed", _ => "", _ => new Price(0))));
        Assert.Equal(Undecodable, await FromEarlierReleaseAsync(new Price(5)));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Value_written_without_the_resolver_is_read_whole_but_for_removed_members(bool isRegistered)
    {
        var codec = FloodCodec.Json<Account>(new JsonSerializerOptions(Snake) { TypeInfoResolver = new Resolver() });
        await (isRegistered ? RegisterAsync(codec) : SubscribeAsync(_flood.Topic("t", codec)));
        var account = new Account(17, 99.5m, null);

        Assert.Equal(account, await FromEarlierReleaseAsync(new { account_id = 17, total = 99.5m, password = "x" }));
        Assert.Equal(account, await PublishAsync(account with { Password = "x" }, codec));
        if (isRegistered) Assert.Equal(account, await FromEarlierReleaseAsync(account with { Password = "x" }));
        Assert.Contains("flood.messages.fallback", Assert.Single(await WarningsAsync()));
    }

    [Fact]
    public async Task Earlier_value_is_read_after_its_type_has_gained_and_lost_members()
    {
        await RegisterAsync(FloodCodec.Json<Order>(Snake));
        Assert.Equal(
            new Order("Ada", IsOpen: false),
            await FromEarlierReleaseAsync(new { CustomerName = "Ada", IsOpen = false, Removed = 1 }));
    }

    [Fact]
    public async Task Earlier_value_is_read_if_the_codec_differs_only_in_case()
    {
        var camel = new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.CamelCase };
        await RegisterAsync(FloodCodec.CaseSensitiveJson<Price>(camel));
        Assert.Equal(new Price(5, "net"), await FromEarlierReleaseAsync(new Price(5, "net")));
    }

    [Fact]
    public async Task Converter_applies_to_a_name_in_another_case()
    {
        await RegisterAsync(FloodCodec.Json<Price>(
            new JsonSerializerOptions(Cents) { PropertyNamingPolicy = JsonNamingPolicy.CamelCase }));
        Assert.Equal(new Price(9.95m), await FromEarlierReleaseAsync(new { Amount = 995, Extra = 1 }));
    }

    private static TextualCodec<Price> SigningCodec(string name) => new(
        name, value => JsonSerializer.Serialize(new Signed(value, "valid")),
        json => JsonSerializer.Deserialize<Signed>(json) is (var value, "valid")
            ? value : throw new InvalidDataException("The signature is wrong."));

    private Task RegisterAsync<T>(IFloodCodec<T> codec)
    {
        _registered = codec;
        return SubscribeAsync(_flood.Topic<T>("t"));
    }

    private async Task SubscribeAsync<T>(FloodTopic<T> topic) => await topic.SubscribeAsync(
        context => _received.Writer.WriteAsync(context.Value!).AsTask(),
        new SubscriptionOptions { OnUndecodable = _ => _received.Writer.TryWrite(Undecodable) });

    /// <summary>Publishes a value, and returns what the subscriber receives.</summary>
    private async Task<object> PublishAsync<T>(T value, IFloodCodec<T>? codec = null)
    {
        await (codec is null ? _flood.Topic<T>("t") : _flood.Topic("t", codec)).PublishAsync(value);
        return await _received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);
    }

    /// <summary>Sends default JSON with the header of earlier releases. Returns what the subscriber receives.</summary>
    private async Task<object> FromEarlierReleaseAsync<T>(T value, string codec = "json", string? key = null)
    {
        var subject = TopicCodecAndKey.Of("t", codec);
        if (key is not null) subject = subject.WithKey(key, removes: false);
        var payload = TopicValueEncoder.Write(FloodCodec.Json<T>(), value, subject);
        await _flood.AppendAsync(key is null ? payload.MayRepeat() : payload).OrThrow();
        return await _received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);
    }

    private async Task<string[]> WarningsAsync()
    {
        _system.Log.Warning("end");
        await Eventually.Holds(() => _log.Messages.Contains("end"), "the log is complete");
        return [.. _log.Messages.Where(warning => warning != "end")];
    }

    private long Count(string metric)
    {
        long count = -1;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == $"flood.messages.{metric}") listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) =>
        {
            if (tags.ToArray().Any(tag => _node.Equals(tag.Value))) count = value;
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return count;
    }

    private sealed record Price(decimal Amount, string? Note = null);

    private sealed record Signed(Price Value, string Signature);

    private sealed record Customer([property: NewtonsoftJson.JsonProperty("customer_id")] string? Id, string? Name);

    private sealed record Account(int AccountId, decimal Total, string? Password);

    private sealed record Order(string CustomerName, bool IsOpen = true, string Desk = "main")
    {
        public char Initial => CustomerName[0];
    }

    private sealed class CentsConverter : JsonConverter<decimal>
    {
        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetInt64() / 100m;

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
            writer.WriteNumberValue((long)(value * 100));
    }

    /// <summary>Removes passwords, and renames the other members.</summary>
    private sealed class Resolver(string prefix = "x_") : DefaultJsonTypeInfoResolver
    {
        public override JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options)
        {
            var contract = base.GetTypeInfo(type, options);
            foreach (var member in contract.Properties.ToList())
            {
                if (member.Name == "password") contract.Properties.Remove(member);
                else member.Name = prefix + member.Name;
            }
            return contract;
        }
    }

    /// <summary>Writes amounts as cents under the given name.</summary>
    private sealed class CentsResolver(string name) : DefaultJsonTypeInfoResolver
    {
        public override JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options)
        {
            var contract = base.GetTypeInfo(type, options);
            foreach (var member in contract.Properties.Where(member => member.Name == "Amount"))
                (member.Name, member.CustomConverter) = (name, new CentsConverter());
            return contract;
        }
    }

    private sealed class TextualCodec<T>(string name, Func<T, string> write, Func<string, T> read) : IFloodCodec<T>
    {
        public string Name => name;

        public void Encode(T value, IBufferWriter<byte> into) => Encoding.UTF8.GetBytes(write(value), into);

        public T Decode(ReadOnlyMemory<byte> body) => read(Encoding.UTF8.GetString(body.Span));
    }
}
