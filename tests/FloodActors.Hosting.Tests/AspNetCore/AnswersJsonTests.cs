using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Builder;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the JSON form of a query's answers, whose keys are nodes.</summary>
public sealed partial class AnswersJsonTests
{
    private static readonly FloodNode Node = new("host:1", "web (eu)")
    {
        IsSelf = true, Since = DateTimeOffset.UnixEpoch, About = JsonElement.Parse("7"),
        Shares = ["orders/billing"], Answers = ["load"], Links = ["host:2"],
    };

    private static readonly FloodAnswers<int> Result = new(
        new Dictionary<FloodNode, int> { [Node] = 1, [Node with { Address = "host:2" }] = 2 },
        new Dictionary<FloodNode, string> { [new("host:3", "db")] = "down" }, [Node]);

    [Fact]
    public async Task Endpoint_returns_the_answers_of_nodes_with_the_same_name()
    {
        await using var app = WebApplication.CreateSlimBuilder().OnLoopback().Build();
        app.MapGet("/answers", () => Result.Answers);
        app.MapGet("/result", () => Result);
        await app.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };

        Assert.Equal("""{"web (eu) (host:1)":1,"web (eu) (host:2)":2}""", await http.GetStringAsync("answers"));
        var read = await http.GetFromJsonAsync("result", Generated.Default.FloodAnswersInt32);
        Assert.Equal(1, read!.Answers[new FloodNode(Node.Address, Node.Name)]);
        Assert.Equal(
            await http.GetStringAsync("result"), JsonSerializer.Serialize(read, Generated.Default.FloodAnswersInt32));
    }

    [Fact]
    public void Node_as_a_value_has_all_its_properties_under_the_callers_naming_policy()
    {
        var properties = typeof(FloodNode).GetProperties().ToDictionary(one => one.Name, one => one.GetValue(Node));
        JsonSerializerOptions[] variants =
        [
            new(),
            new()
            {
                PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
                DictionaryKeyPolicy = JsonNamingPolicy.SnakeCaseLower, WriteIndented = true,
            },
        ];
        foreach (var options in variants)
            Assert.Equal(JsonSerializer.Serialize(properties, options), JsonSerializer.Serialize(Node, options));
    }

    [JsonSerializable(typeof(FloodAnswers<int>)), JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    private sealed partial class Generated : JsonSerializerContext;
}
