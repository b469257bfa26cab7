using System.Buffers;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Tests.Topics;

/// <summary>The JSON codec keeps what an application has configured, and checks nested values too.</summary>
public sealed partial class JsonContractTests
{
    [Fact]
    public void Serializing_callback_of_an_unsealed_class_runs_exactly_once()
    {
        Assert.All([FloodCodec.Json<MaskedCard>(), FloodCodec.Json(Context.Default.MaskedCard)], codec =>
            Assert.Equal("""{"Number":"*111\uFFFD"}""", Encode(codec, new MaskedCard { Number = "4111\uFFFD" })));
    }

    [Fact]
    public void Derived_type_without_a_discriminator_reaches_its_own_readers_whole()
    {
        Assert.All([FloodCodec.Json<Payment>(), FloodCodec.Json(Context.Default.Payment)], codec =>
        {
            Assert.Equal("""{"Number":"4111","Amount":1}""", Encode(codec, new Card(1, "4111")));
            Assert.Equal(new Payment(1), RoundTrip(codec, new Payment(1)));
            Assert.Equal(new Transfer(1, "DE02"), RoundTrip(codec, new Transfer(1, "DE02")));
        });
    }

    [Fact]
    public void Abstract_type_without_discriminators_is_written() => Assert.All(
        [FloodCodec.Json<Refund>(), FloodCodec.Json(Context.Default.Refund)],
        codec => Assert.Equal("""{"Code":"a"}""", Encode(codec, new Voucher("a"))));

    [Fact]
    public void Member_that_cannot_be_set_refuses_only_the_values_that_would_lose_it() => Assert.All(
        [FloodCodec.Json<Entity[]>(), FloodCodec.Json(Context.Default.EntityArray)], codec =>
        {
            Assert.Equal([1, 2], RoundTrip(codec, [new() { Id = 1 }, new() { Id = 2 }]).Select(entity => entity.Id));
            Assert.Contains("Entity.Events", Refusal(new Entity { Events = { 5 } }));
            Assert.Contains("Entity.Kind", Refusal(new Entity(Kind.Of("deleted"))));
            Assert.Contains("Entity.Kind", Refusal(new Entity(null)));

            string Refusal(Entity lossy) =>
                Assert.Throws<NotSupportedException>(() => Encode(codec, [new(), lossy])).Message;
        });

    [Fact]
    public void Value_with_a_constant_member_is_written_even_if_only_another_type_can_read_it() => Assert.Contains(
        "created", Encode(FloodCodec.Json<(Entity, Refund)>(), (new Entity(), new Voucher("a"))));

    [Fact]
    public void Source_generated_codec_refuses_a_nested_derived_value()
    {
        var codec = FloodCodec.Json(Context.Default.Garage);
        Assert.Contains(
            "Truck.Load", Assert.Throws<NotSupportedException>(() => Encode(codec, new([new Truck(6, 40)]))).Message);
    }

    [Fact]
    public void Source_generated_codec_restores_members_that_return_a_field()
    {
        var account = RoundTrip(FloodCodec.Json(Context.Default.Account), new Account().Enter(5).Enter(6));
        Assert.Equal([5, 6], account.Entries);
        Assert.Equal(11, account.Balance);
    }

    [Fact]
    public void Options_that_ignore_read_only_properties_keep_them_out_of_the_message()
    {
        var codec = FloodCodec.Json<WithTotal>(new JsonSerializerOptions { IgnoreReadOnlyProperties = true });
        Assert.Equal("""{"Count":2,"Price":3}""", Encode(codec, new WithTotal(2, 3)));
    }

    [Fact]
    public void Read_only_member_with_a_converter_round_trips()
    {
        var options = new JsonSerializerOptions { Converters = { new AddressConverter() } };
        var route = RoundTrip(FloodCodec.Json<Route>(options), new Route(IPAddress.Loopback));
        Assert.Equal((IPAddress.Loopback, IPAddress.Loopback), (route.From, route.To));
    }

    [Fact]
    public void Getter_may_encode_another_value_of_the_same_type() =>
        Assert.Equal("""{"Depth":1,"Inner":21}""", Encode(FloodCodec.Json<Reentrant>(), new Reentrant(1)));

    [Fact]
    public void Every_character_is_escaped_like_the_serializer_does_and_a_lone_surrogate_is_refused()
    {
        var codec = FloodCodec.Json<Dictionary<string, string>>();
        var text = string.Concat(Enumerable.Range(0, 0x10010).Where(Rune.IsValid).Select(char.ConvertFromUtf32));
        var value = new Dictionary<string, string> { [text] = text };
        Assert.Equal(JsonSerializer.Serialize(value), Encode(codec, value));
        Assert.Throws<NotSupportedException>(() => Encode(codec, new() { ["<\uD83D"] = "" }));
        Assert.Throws<NotSupportedException>(() => Encode(codec, new() { [""] = "\uD83D\uDE00\uDE00" }));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Member_that_is_ignored_when_reading_is_written_but_not_set(bool isGenerated)
    {
        var codec = isGenerated ? FloodCodec.Json(Context.Default.Rights) : FloodCodec.Json<Rights>();
        var sent = new Rights { IsAdmin = true, Roles = { "root" } };

        Assert.Equal("""{"IsAdmin":true,"Roles":["root"]}""", Encode(codec, sent));
        Assert.Equal("""{"IsAdmin":false,"Roles":[]}""", Encode(codec, RoundTrip(codec, sent)));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Member_that_is_ignored_when_writing_is_not_checked_for_lost_data(bool isGenerated)
    {
        var codec = isGenerated ? FloodCodec.Json(Context.Default.Draft) : FloodCodec.Json<Draft>();
        Assert.Equal(new Draft(1), RoundTrip(codec, new Draft(1) { Undo = new([1, 2]) }));
    }

    [Fact]
    public void Required_member_may_be_ignored_when_reading() =>
        Assert.Null(RoundTrip(FloodCodec.Json<Signed>(), new Signed { By = "ada" }).By);

    [Fact]
    public void Setter_that_a_resolver_has_removed_stays_removed()
    {
        var options = new JsonSerializerOptions
        {
            IncludeFields = true,
            TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(type =>
            {
                foreach (var member in type.Properties.Where(member => member.Name is "Item1" or "Value"))
                    member.Set = null;
            }),
        };
        Assert.Equal((0, 2), RoundTrip(FloodCodec.Json<(int, int)>(options), (1, 2)));
        Assert.Equal(default, RoundTrip(FloodCodec.Json<InvoiceId>(options), new InvoiceId(1)));
    }

    [Fact]
    public void Included_field_is_written_unless_a_property_carries_its_value()
    {
        var codec = FloodCodec.Json<Meter>();
        Assert.Equal("""{"Shown":1,"_hidden":1}""", Encode(codec, RoundTrip(codec, new Meter().Advance())));
    }

    [Fact]
    public void Source_generated_codec_round_trips_a_struct_with_init_members() => Assert.Equal(
        new Invoice(new(7)), RoundTrip(FloodCodec.Json(Context.Default.Invoice), new Invoice(new(7))));

    private static string Encode<T>(IFloodCodec<T> codec, T value)
    {
        var buffer = new ArrayBufferWriter<byte>();
        codec.Encode(value, buffer);
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    private static T RoundTrip<T>(IFloodCodec<T> codec, T value) =>
        codec.Decode(Encoding.UTF8.GetBytes(Encode(codec, value)));

    public sealed class Rights
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenReading)]
        public bool IsAdmin { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenReading)]
        public List<string> Roles { get; } = [];
    }

    public sealed class Signed
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenReading)]
        public required string? By { get; set; }
    }

    public sealed record Draft(int Id)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)]
        public Stack<int>? Undo { get; set; }
    }

    public sealed class Meter
    {
        [JsonInclude] private int _shown;
        [JsonInclude] private int _hidden;

        public int Shown => _shown;

        [JsonIgnore]
        public int Hidden => _hidden;

        public Meter Advance()
        {
            _hidden = ++_shown;
            return this;
        }
    }

    public readonly record struct InvoiceId(int Value);

    public sealed record Invoice(InvoiceId Id);

    public class MaskedCard : IJsonOnSerializing
    {
        public string Number { get; set; } = "";

        public void OnSerializing() => Number = $"*{Number.TrimStart('4')}";
    }

    [JsonDerivedType(typeof(Card))]
    [JsonDerivedType(typeof(Transfer), "Transfer")]
    public record Payment(decimal Amount);

    public sealed record Card(decimal Amount, string Number) : Payment(Amount);

    public sealed record Transfer(decimal Amount, string Iban) : Payment(Amount);

    [JsonDerivedType(typeof(Voucher))]
    public abstract record Refund;

    public sealed record Voucher(string Code) : Refund;

    public sealed class Kind
    {
        private Kind(string name) => Name = name;

        public string Name { get; }

        public static Kind Of(string name) => new(name);
    }

    public sealed class Entity()
    {
        internal Entity(Kind? kind) : this() => Kind = kind;

        public int Id { get; set; }

        public Kind? Kind { get; } = Kind.Of("created");

        public List<IComparable> Events { get; } = [];
    }

    public sealed record Garage(List<Vehicle> Vehicles);

    public sealed record Reentrant(int Depth)
    {
        public int Inner => Depth == 0 ? 0 : Encode(FloodCodec.Json<Reentrant>(), new Reentrant(Depth - 1)).Length;
    }

    public sealed class Route
    {
        public Route() { }

        public Route(IPAddress both) => From = To = both;

        public IPAddress? From { get; }

        [JsonConverter(typeof(AddressConverter))]
        public IPAddress? To { get; }
    }

    private sealed class AddressConverter : JsonConverter<IPAddress>
    {
        public override IPAddress Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            IPAddress.Parse(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, IPAddress value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString());
    }

    [JsonSerializable(typeof(MaskedCard))]
    [JsonSerializable(typeof(Payment))]
    [JsonSerializable(typeof(Refund))]
    [JsonSerializable(typeof(Entity[]))]
    [JsonSerializable(typeof(Garage))]
    [JsonSerializable(typeof(Rights))]
    [JsonSerializable(typeof(Draft))]
    [JsonSerializable(typeof(Invoice))]
    [JsonSerializable(typeof(Account))]
    private sealed partial class Context : JsonSerializerContext;
}
