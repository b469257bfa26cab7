using System.Text.Json;
using System.Text.Json.Schema;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the JSON form of a query's answers, whose keys are nodes.</summary>
public sealed class AnswersJsonTests
{
    private const string Expected = """{"web (host:1)":1,"web (host:2)":2}""";

    private static readonly FloodAnswers<int> Result = new(
        new Dictionary<FloodNode, int> { [new("host:1", "web")] = 1, [new("host:2", "web")] = 2 },
        new Dictionary<FloodNode, string> { [new("host:3", "db")] = "down" }, []);

    [Fact]
    public async Task Endpoint_returns_the_answers_of_nodes_with_the_same_name()
    {
        var builder = WebApplication.CreateSlimBuilder().OnLoopback();
        builder.Services.AddFloodNode(new ConfigurationBuilder().AddCommandLine(["Isolated=true"]).Build());
        await using var app = builder.Build();
        app.MapGet("/answers", () => Result.Answers);
        app.MapGet("/result", () => Result);
        app.MapGet("/nested", () => new { Result.Answers });
        await app.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };

        foreach (var path in new[] { "answers", "result", "nested" })
            Assert.Contains(Expected, await http.GetStringAsync(path));
        await app.StopAsync();
    }

    [Fact]
    public void Controllers_write_the_answers_and_a_node_keeps_its_schema()
    {
        var options = ControllerOptions(_ => { });
        Assert.Equal(Expected, JsonSerializer.Serialize<object>(Result.Answers, options));
        Assert.NotNull(options.GetJsonSchemaAsNode(typeof(FloodNode))["properties"]?["address"]);
    }

    [Fact]
    public void Converter_of_the_application_keeps_choosing_the_keys()
    {
        var options = ControllerOptions(json => json.JsonSerializerOptions.Converters.Add(new AddressConverter()));
        Assert.Equal("""{"host:1":1,"host:2":2}""", JsonSerializer.Serialize(Result.Answers, options));
    }

    private static JsonSerializerOptions ControllerOptions(Action<JsonOptions> configure)
    {
        using var services = new ServiceCollection().AddFlood().Configure(configure).BuildServiceProvider();
        return services.GetRequiredService<IOptions<JsonOptions>>().Value.JsonSerializerOptions;
    }

    private sealed class AddressConverter : JsonConverter<FloodNode>
    {
        public override FloodNode Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            new(reader.GetString()!, "");

        public override void Write(Utf8JsonWriter writer, FloodNode value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.Address);

        public override void WriteAsPropertyName(Utf8JsonWriter writer, FloodNode value, JsonSerializerOptions _) =>
            writer.WritePropertyName(value.Address);
    }
}
