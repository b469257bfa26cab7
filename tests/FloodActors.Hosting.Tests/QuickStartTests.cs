using System.Collections.Concurrent;
using System.Net.Http.Json;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>
/// A new ASP.NET Core application publishes and subscribes in at most ten lines. <c>NewProjectTests</c> builds the
/// marked lines against the one package that they need.
/// </summary>
public sealed class QuickStartTests
{
    /// <summary>
    /// The number of lines that a complete Program.cs needs besides those between the begin and end markers below: two
    /// usings, <c>app.Run()</c> and the record.
    /// </summary>
    private const int OtherLines = 4;

    /// <summary>Shadows <c>System.Console</c>, so that the test can record what the quick-start code prints.</summary>
    private RecordingConsole Console { get; } = new();

    [Fact]
    public async Task Application_publishes_and_subscribes_with_no_configuration()
    {
        string[] args = ["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"];

        // begin Program.cs
        var builder = WebApplication.CreateBuilder(args);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        await using var app = builder.Build();
        var orders = app.Services.GetRequiredService<Flood>().Topic<Order>("orders");
        await orders.SubscribeAsync(context => Console.Out.WriteLineAsync($"{context.Value}"));
        app.MapPost("/orders", async (Order order) => { await orders.PublishAsync(order); });
        // end Program.cs

        await app.StartAsync();
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var (url, order) = ($"{app.Urls.Single()}/orders", new Order(17, "Ann"));
        for (var i = 0; i < 2; i++) (await client.PostAsJsonAsync(url, order)).EnsureSuccessStatusCode();
        await Eventually.Holds(() => Console.Out.Lines.Count == 2, "both orders have been handled");
        await app.StopAsync();
        Assert.Equal([$"{order}", $"{order}"], Console.Out.Lines);
    }

    [Fact]
    public void Application_has_at_most_ten_lines()
    {
        var lines = File.ReadLines(Repository.ThisFile()).Select(line => line.Trim())
            .SkipWhile(line => line != "// begin Program.cs").Skip(1).TakeWhile(line => line != "// end Program.cs");
        Assert.InRange(lines.Count() + OtherLines, OtherLines + 1, 10);
    }

    public sealed record Order(int Id, string Customer);

    private sealed class RecordingConsole
    {
        public RecordingConsole Out => this;

        public ConcurrentQueue<string> Lines { get; } = new();

        public Task WriteLineAsync(string line)
        {
            Lines.Enqueue(line);
            return Task.CompletedTask;
        }
    }
}
