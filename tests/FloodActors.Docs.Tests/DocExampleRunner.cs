using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Docs.Tests;

/// <summary>
/// Runs an example in this process until it waits and has printed its expected lines, and then stops it as Ctrl+C
/// would. The code is unchanged, except that hosts become the loopback address, ports become free ports, and
/// <c>data/</c> and SQLite files move to a temporary folder.
/// </summary>
internal sealed partial class DocExampleRunner : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private static readonly AsyncLocal<DocExampleRunner> s_current = new();

    private readonly TempFolder _folder = new();
    private readonly ConcurrentDictionary<string, int> _ports = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _checked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly DocExampleProgram _example;
    private IHost? _host;
    private IHostApplicationLifetime? _lifetime;

    private DocExampleRunner(DocExampleProgram example) => _example = example;

    /// <summary>Runs an example, and then any further check of its running host.</summary>
    public static async Task RunAsync(DocExampleProgram example, Func<IHost, Task>? check = null)
    {
        var run = s_current.Value = new DocExampleRunner(example);
        using var hosts = DiagnosticListener.AllListeners.Subscribe(run);
        try
        {
            await run.RunAsync(check);
        }
        finally
        {
            run._folder.Dispose();
        }
    }

    void IObserver<DiagnosticListener>.OnNext(DiagnosticListener listener)
    {
        if (listener.Name == "Microsoft.Extensions.Hosting") listener.Subscribe(this);
    }

    /// <summary>Captures the example's host from the event that WebApplicationFactory also uses.</summary>
    void IObserver<KeyValuePair<string, object?>>.OnNext(KeyValuePair<string, object?> hostingEvent)
    {
        // Examples run concurrently. Only the context of the event tells which of them has built the host.
        if (s_current.Value != this || hostingEvent is not { Key: "HostBuilt", Value: IHost host }) return;
        (_host, _lifetime) = (host, host.Services.GetRequiredService<IHostApplicationLifetime>());
        if (RunCall().IsMatch(_example.Source)) _lifetime.ApplicationStarted.Register(() => _ready.TrySetResult());
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error) => _ready.TrySetException(error);

    private async Task RunAsync(Func<IHost, Task>? check)
    {
        using var output = new RecordingWriter();
        var main = ExampleCompiler.Load(Localize(_example.Source), output, () =>
        {
            _ready.TrySetResult();
            return _checked.Task;
        });
        WriteSettings();
        string[] args =
            [$"--contentRoot={_folder.Path}", "--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=Error"];
        var program = Task.Factory.StartNew(
            () => main.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [args], null),
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            await await Task.WhenAny(program, _ready.Task).WaitAsync(Eventually.DefaultTimeout);
            var startsNode = _host is not null || _example.Source.Contains("ActorSystem.Create");
            Assert.True(
                _ready.Task.IsCompleted || !startsNode,
                $"The example at line {_example.Line} exits without waiting. End it with app.Run(), "
                + "await app.WaitForShutdownAsync() or Console.ReadLine().");
            foreach (var (path, json, earlierLines) in _example.Requests)
            {
                await WaitForAsync(output, _example.ExpectedLines.Take(earlierLines));
                await PostAsync(path, json);
            }
            await WaitForAsync(output, _example.ExpectedLines);
            if (check is not null) await check(_host!);
        }
        finally
        {
            if (!program.IsCompleted) _lifetime?.StopApplication();
            _checked.SetResult();
        }
        await program.WaitAsync(Eventually.DefaultTimeout);
    }

    private async Task WaitForAsync(RecordingWriter output, IEnumerable<string> expected)
    {
        foreach (var (text, count) in expected.CountBy(line => line))
            await Eventually.Holds(
                () => output.Lines.Count(line => line == text) >= count,
                $"the example at line {_example.Line} has printed '{text}' {count} time(s)");
    }

    private async Task PostAsync(string path, string json)
    {
        var server = _host!.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!;
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var body = new StringContent(json, Encoding.UTF8, "application/json");
        using var response = await client.PostAsync(new Uri(server.Addresses.Single() + path), body);
        response.EnsureSuccessStatusCode();
    }

    private void WriteSettings()
    {
        var merged = new ConfigurationBuilder();
        foreach (var json in _example.Settings)
            merged.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(Localize(json))));
        var values = merged.Build().AsEnumerable().Where(setting => setting.Value is not null).ToDictionary();
        File.WriteAllText(_folder.PathOf("appsettings.json"), JsonSerializer.Serialize(values));
    }

    private string Localize(string text)
    {
        // Each remote address gets its own unused port, so that peers stay distinct from each other and from the node.
        text = RemoteAddress().Replace(text, address => $"127.0.0.1:{FreePortFor(address)}");
        var folder = _folder.Path.Replace('\\', '/');
        return Port().Replace(Host().Replace(text, "127.0.0.1"), FreePortFor)
            .Replace("\"data/", $"\"{folder}/", StringComparison.Ordinal)
            .Replace("Data Source=", $"Data Source={folder}/", StringComparison.Ordinal);
    }

    private string FreePortFor(Match documented) =>
        _ports.GetOrAdd(documented.Value, _ => FreePort.Next()).ToString(CultureInfo.InvariantCulture);

    [GeneratedRegex(@"\.Run(Async)?\(\);")]
    private static partial Regex RunCall();

    [GeneratedRegex(@"\b(node|web)-\d:\d+")]
    private static partial Regex RemoteAddress();

    [GeneratedRegex(@"\b(0\.0\.0\.0|(node|web)-\d)\b")]
    private static partial Regex Host();

    [GeneratedRegex(@"\b(405\d|9000)\b")]
    private static partial Regex Port();

    private sealed class RecordingWriter() : TextWriter(CultureInfo.InvariantCulture)
    {
        public ConcurrentQueue<string?> Lines { get; } = new();

        public override Encoding Encoding => Encoding.UTF8;

        public override void WriteLine(string? value) => Lines.Enqueue(value);

        public override Task WriteLineAsync(string? value)
        {
            Lines.Enqueue(value);
            return Task.CompletedTask;
        }
    }
}
