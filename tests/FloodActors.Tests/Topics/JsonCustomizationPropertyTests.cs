using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Tests.Topics;

/// <summary>An application's resolvers, converters and callbacks act exactly as in System.Text.Json.</summary>
public sealed class JsonCustomizationPropertyTests
{
    private static readonly Action<JsonTypeInfo, JsonPropertyInfo>[] Changes =
    [
        (type, member) => type.Properties.Remove(member),
        (_, member) => member.Get = null,
        (_, member) => member.Get = _ => "masked",
        (_, member) => member.Name += "-renamed",
        (_, member) => member.Order = -1,
        (_, member) => member.ShouldSerialize = (_, _) => false,
        (_, member) => member.CustomConverter = new QuotingConverter(),
        (type, _) => type.OnSerializing += value => (value as Session)?.OnSerializing(),
    ];

    [Fact, Trait("Tier", "Integration")]
    public void Codec_writes_what_the_serializer_writes_with_random_options() =>
        Assert.All(Enumerable.Range(0, 150), seed =>
        {
            var options = OptionsOf(new Random(seed));
            var codec = FloodCodec.Json<Session>(options);
            var bytes = new ArrayBufferWriter<byte>();
            codec.Encode(new Session { Id = 17 }, bytes);
            Assert.Equal(
                JsonSerializer.Serialize(new Session { Id = 17 }, options), Encoding.UTF8.GetString(bytes.WrittenSpan));
            Assert.Equal(17, codec.Decode(bytes.WrittenMemory).Id);
        });

    private static JsonSerializerOptions OptionsOf(Random random)
    {
        var changes = new[] { "Token", "Region", "Note", "Password", "Otp" }.Where(_ => random.Next(3) > 0)
            .ToDictionary(name => name, _ => Changes[random.Next(Changes.Length)], StringComparer.OrdinalIgnoreCase);
        var defaults = random.Next(2) == 0 ? JsonSerializerOptions.Web : JsonSerializerOptions.Default;
        var options = new JsonSerializerOptions(defaults)
        {
            IgnoreReadOnlyProperties = random.Next(3) == 0,
            TypeInfoResolver = random.Next(4) switch
            {
                0 => new DefaultJsonTypeInfoResolver { Modifiers = { Modify } },
                1 => new DefaultJsonTypeInfoResolver().WithAddedModifier(Modify),
                2 => JsonTypeInfoResolver.Combine(new DerivedResolver(Modify), new DefaultJsonTypeInfoResolver()),
                _ => new DerivedResolver(Modify),
            },
        };
        if (random.Next(2) == 0) options.Converters.Add(new QuotingConverter());
        return options;

        void Modify(JsonTypeInfo type)
        {
            foreach (var member in type.Properties.ToList())
                changes.GetValueOrDefault(member.Name)?.Invoke(type, member);
        }
    }

    [JsonDerivedType(typeof(TwoFactorLogin))]
    public record Login(string User, string Password);

    public sealed record TwoFactorLogin(string User, string Password, string Otp) : Login(User, Password);

    public class Session : IJsonOnSerializing
    {
        public int Id { get; set; }

        public string Token { get; set; } = "token";

        public string Region { get; } = "eu";

        public string? Note { get; init; }

        public JsonContractTests.Kind Kind { get; } = JsonContractTests.Kind.Of("web");

        public List<Login> Logins { get; } = [new("ada", "secret"), new TwoFactorLogin("bob", "secret", "123")];

        public void OnSerializing() => Token += "*";
    }

    private sealed class DerivedResolver(Action<JsonTypeInfo> modify) : DefaultJsonTypeInfoResolver
    {
        public override JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options)
        {
            var contract = base.GetTypeInfo(type, options);
            modify(contract);
            return contract;
        }
    }

    private sealed class QuotingConverter : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString()![1..^1];

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteStringValue($"({value})");
    }
}
