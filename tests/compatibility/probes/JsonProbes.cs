using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors;

namespace Probes;

/// <summary>JSON types and options that applications commonly use.</summary>
internal static partial class JsonProbes
{
    public static void Run()
    {
        var withConverter = new JsonSerializerOptions { Converters = { new JsonStringEnumConverter() } };
        Probe.Run("json/other-case/one-name", () =>
            FloodCodec.Json<Sale>(withConverter).Read("""{"OrderID":17,"Total":9.5}"""));
        Probe.Run("json/other-case/nested", () =>
            FloodCodec.Json<Receipt>(withConverter).Read("""{"Sale":{"orderId":17,"total":9.5}}"""));
        Probe.Run("json/competing-names", () => FloodCodec.Json<Sale>().Read("""{"Total":1,"total":2}"""));
        var exactWeb = new JsonSerializerOptions(JsonSerializerOptions.Web) { PropertyNameCaseInsensitive = false };
        Probe.Run("json/case-sensitive-web", () => FloodCodec.Json<Sale>(exactWeb).Read("""{"orderId":1,"Total":2}"""));
        RoundTrip("whole/no-domain-events", () => new Order { Id = 17 });
        RoundTrip("whole/constant-member", () => new Change { Id = 17 });
        RoundTrip("lossy/domain-events", () => new Order().Place());
        RoundTrip("callback", () => new MaskedCard { Number = "4111" });
        Probe.Run("json/whole/derived-type", () =>
            FloodCodec.Json<Card>().Read(FloodCodec.Json<Payment>().Write(new Card(5, "4111"))));
        Probe.Run("json/resolver-subclass", () =>
            FloodCodec.Json<Login>(new JsonSerializerOptions { TypeInfoResolver = new PasswordRemovingResolver() })
                .Write(new Login("ada", "secret")));
    }

    private static void RoundTrip<T>(string name, Func<T> create)
    {
        Probe.Run($"json/{name}/reflection", () => With(FloodCodec.Json<T>()));
        Probe.Run($"json/{name}/context", () =>
            With(FloodCodec.Json((JsonTypeInfo<T>)Context.Default.GetTypeInfo(typeof(T))!)));

        (string, T) With(IFloodCodec<T> codec)
        {
            var json = codec.Write(create());
            return (json, codec.Read(json));
        }
    }

    public interface IDomainEvent;

    public sealed record Placed : IDomainEvent;

    public sealed record Sale(int OrderId, decimal Total);

    public sealed record Receipt(Sale Sale);

    public sealed record Login(string User, string Password);

    [JsonDerivedType(typeof(Card))]
    public record Payment(decimal Amount);

    public sealed record Card(decimal Amount, string Number) : Payment(Amount);

    public abstract class Entity
    {
        private readonly List<IDomainEvent> _events = [];

        public IReadOnlyCollection<IDomainEvent> DomainEvents => _events.AsReadOnly();

        protected void Raise(IDomainEvent raised) => _events.Add(raised);
    }

    public sealed class Order : Entity
    {
        public int Id { get; set; }

        public Order Place()
        {
            Raise(new Placed());
            return this;
        }
    }

    public sealed class Kind
    {
        public static readonly Kind Created = new("created");

        private Kind(string name) => Name = name;

        public string Name { get; }
    }

    public sealed class Change
    {
        public int Id { get; set; }

        public Kind Kind { get; } = Kind.Created;
    }

    public class MaskedCard : IJsonOnSerializing
    {
        public string Number { get; set; } = "";

        public void OnSerializing() => Number = $"*{Number.TrimStart('4')}";
    }

    private sealed class PasswordRemovingResolver : DefaultJsonTypeInfoResolver
    {
        public override JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options)
        {
            var contract = base.GetTypeInfo(type, options);
            if (contract.Properties.FirstOrDefault(member => member.Name == "Password") is { } password)
                contract.Properties.Remove(password);
            return contract;
        }
    }

    [JsonSerializable(typeof(Order))]
    [JsonSerializable(typeof(Change))]
    [JsonSerializable(typeof(MaskedCard))]
    private sealed partial class Context : JsonSerializerContext;
}
