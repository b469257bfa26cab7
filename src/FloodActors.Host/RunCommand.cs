using FloodActors.Host.Http;
using FloodActors.Host.Input;
using FloodActors.Host.Output;
using FloodActors.Host.Terminal;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host;

/// <summary>
/// Implements <c>flood run</c>: a node that appends lines from standard input and writes events to standard output.
/// </summary>
internal static class RunCommand
{
    public static async Task<int> Run(NodeOptions options, string? http, bool allowsSearch, bool json, bool isQuiet)
    {
        if (StandardOutput.IsClosed)
            throw HostException.Usage(
                "standard output is closed, and a node writes its events there: use /dev/null if they are not needed.");
        HostPort? at = http is null ? null : ParseHttp(http);
        using var signals = new ShutdownSignalHandler();
        using var stopping = OsServiceIntegration.Stopping.Register(signals.Stop);
        var traits = json ? TerminalCapabilities.None : TerminalCapabilities.Detect();
        var screen = traits.CanEdit ? NewScreen() : null;
        StandardError.SetScreen(Console.IsErrorRedirected ? null : screen);
        using var sink = new BufferedLineWriter(screen?.AsStream() ?? StandardOutput.Open());
        try
        {
            await Run(
                options,
                at,
                allowsSearch,
                signals,
                screen,
                sink,
                json ? new JsonOutput(sink) : new TextOutput(sink, traits, TerminalCapabilities.Width),
                isQuiet);
        }
        finally
        {
            // Flush before choosing the exit code, because the final write may fail.
            sink.Dispose();
            screen?.Stop();
            StandardError.SetScreen(null);
        }
        return sink.Broken.IsCompleted ? throw await sink.Broken : ExitCodes.Done;
    }

    private static async Task Run(
        NodeOptions options,
        HostPort? at,
        bool allowsSearch,
        ShutdownSignalHandler signals,
        PromptRenderer? screen,
        BufferedLineWriter sink,
        INodeOutput output,
        bool isQuiet)
    {
        var listening = new TaskCompletionSource<InputLinePublisher>();
        var config = options.ToConfig();
        var settings = HttpSettings.Read(config);
        if (settings.Listen is { } listen) at ??= ParseHttp(listen);
        if (at is null && !allowsSearch)
            throw HostException.Usage("--http-no-search needs --http or flood-http.listen.");
        settings.Page.AllowMessageSearch = allowsSearch;
        var node = await NodeActorSystem.Start(
            config,
            new FloodCallbacks { OnEvent = e => Tell(e, output, listening.Task, isQuiet) },
            // An interactive node turns on tracing, which stamps each message with its send time for other nodes to
            // display.
            settings => options.Apply(settings) is var own && screen is null ? own : own with { Trace = true },
            options.ConfigFile is { } file ? Path.GetFullPath(file) : null);
        // Read the statistics right after startup, so that they describe what the store recovered and not what peers
        // send later.
        var recovered = await node.Flood.StatsAsync();
        signals.Arm();
        if (FileDescriptorLimitCheck.Warning(node.Flood.Settings.MaxPeers) is { } limitWarning)
            StandardError.WriteLine($"flood: {limitWarning}");
        await using var adminSocket = AdminSocketServer.Open(node.Profile, node.LogInfo);
        await node.Flood.EnablePresenceAsync();
        output.Listening(node.Name, node.Address, node.Profile.JoinCommand);
        if (node.Profile.StorePath is { } path) output.StoreOpened(path, recovered);
        await using var server = at is null ? null : await StartHttp(node, at.Value, settings);
        if (server is not null) output.Serving(server.Url);

        var appender = new InputLinePublisher(node.Flood, output);
        listening.SetResult(appender);
        foreach (var address in await node.StartJson(options.ListenJson, options.ConnectJson))
            output.Accepting(address);

        var commands = new SlashCommands(
            node.Flood, appender, output, topic => screen?.ShowTopic(topic), signals.Stop);
        var lines = new InputLineDispatcher(node.Flood, appender, commands, output);
        new Thread(() => ReadAll(lines, screen, output, signals)) { IsBackground = true, Name = "stdin" }.Start();
        StandardOutput.BreakWhenReaderIsGone(sink);

        OsServiceIntegration.NotifyReady();
        await Task.WhenAny(signals.Stopped, sink.Broken, node.Ended);
        OsServiceIntegration.NotifyStopping();
        if (node.Ended.IsCompleted && !signals.Stopped.IsCompleted) throw HostException.Failed(await node.EndAsync());
        // Stop sending piped input. Terminal input continues, so that a line typed during shutdown gets a visible
        // rejection.
        if (screen is null) appender.Pause();
        // Limit the wait for standard output, so that a slow pipe cannot delay the exit beyond flood.leave-timeout.
        sink.SetShutdownTimeout(node.Flood.Settings.LeaveTimeout);
        await node.LeaveAsync();
        output.Flush();
    }

    private static PromptRenderer NewScreen()
    {
        var history = UserDataFolder.PathOf("history") is { } path ? new HistoryFile(path) : null;
        return new PromptRenderer(
            StandardOutput.Open(), TerminalCapabilities.Width, new LineEditor(SlashCommands.Completions, history));
    }

    private static HostPort ParseHttp(string text) =>
        HostPort.TryParse(text, leastPort: 0, out var address, out var problem)
            ? address
            : throw HostException.Usage(
                $"--http '{text}': {(NodeOptions.IsPort(text) ? NodeOptions.MissingHostError(text) : problem)}; "
                + "port 0 selects a free port.");

    private static async Task<HttpServer> StartHttp(NodeActorSystem node, HostPort at, HttpSettings settings)
    {
        try
        {
            return await HttpServer.Start(node, at, settings);
        }
        catch (HostException)
        {
            await node.LeaveAsync();
            throw;
        }
    }

    private static void ReadAll(
        InputLineDispatcher lines, PromptRenderer? screen, INodeOutput output, ShutdownSignalHandler signals)
    {
        if (StandardOutput.IsInputClosed) return;
        try
        {
            if (screen is not null)
            {
                new TerminalInput(screen, lines, Leave).ReadAll();
                return;
            }
            var isPipe = Console.IsInputRedirected;
            lines.ReadAll(Console.OpenStandardInput(), keepEmpty: isPipe);
            if (!isPipe) Leave("end of input: leaving the flood");
        }
        catch (ObjectDisposedException)
        {
            // The node has stopped, and Run reports the reason.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The node keeps running without input, as it does when the input ends.
            StandardError.WriteLine($"flood: standard input cannot be read: {e.Message}");
        }

        void Leave(string why)
        {
            output.Note(why);
            signals.Stop();
        }
    }

    private static void Tell(FloodEvent happened, INodeOutput output, Task<InputLinePublisher> listening, bool isQuiet)
    {
        // Block until startup has printed the "listening" line, so that no event precedes it. Blocking is safe, because
        // this callback has its own thread.
        var appender = listening.Result;
        var isOmitted = isQuiet && happened is MessageReceived or MessageUndecodable or MessageDropped;
        // Skip rejections here, because InputLinePublisher prints them in input order with the other append results.
        if (happened is not MessageRejected && !isOmitted) output.OnEvent(happened);
        appender.OnEventDelivered(happened);
    }
}
