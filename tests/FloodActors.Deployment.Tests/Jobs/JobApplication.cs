using System.Diagnostics;
using System.Text.Json;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>The arguments of one run of <see cref="JobApplication"/>.</summary>
internal sealed record JobNodeOptions(
    string RunName, int TrafficSeed, Reminder[] AtStart, Dictionary<string, string> Settings);

/// <summary>
/// A service with two groups, a subscriber and a singleton task. It runs each <see cref="NodeCommand"/>, and otherwise
/// schedules, replaces and cancels its own reminders.
/// </summary>
internal sealed class JobApplication(Flood flood, IFloodPublisher publisher, JobNodeOptions options)
{
    public const string PausedGroup = "billing", OtherGroup = "audit", Subscriber = "subscriber", Singleton = "poller";

    private const string Topic = "reminders", IdHeader = "reminder-id";
    private const int MaxDelaySeconds = 8;

    private static readonly TimeSpan s_trafficInterval = TimeSpan.FromMilliseconds(200);

    private readonly Random _random = new(options.TrafficSeed);
    private int _lastNumber;
    private bool _hasTraffic = true;

    public static async Task RunAsync(HostApplicationBuilder builder, JobNodeOptions options)
    {
        builder.AddNode(options.Settings);
        builder.Services.AddSingleton(options).AddSingleton<JobApplication>();
        builder.Services.AddFloodConsumer<PausedHandler, Reminder>(Topic, PausedGroup);
        builder.Services.AddFloodConsumer<OtherHandler, Reminder>(Topic, OtherGroup);
        builder.Services.AddFloodSubscriber<SubscriberHandler, Reminder>(Topic);
        builder.Services.AddFloodSingleton<Poller>(Singleton);

        using var host = builder.Build();
        await host.StartAsync();
        var application = host.Services.GetRequiredService<JobApplication>();
        // These calls precede the initial sync, so a new node cannot know that a reminder has been published.
        foreach (var reminder in options.AtStart) await application.ExecuteAsync(new Schedule(reminder));
        await host.ReportReadinessAsync();
        await application.ServeAsync();
        Report.Stopping();
        await host.StopAsync();
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            var input = Program.ReadLineAsync();
            while (_hasTraffic && await Task.WhenAny(input, Task.Delay(s_trafficInterval)) != input)
                await ExecuteAsync(DrawChange());
            if (await input is not ({ } line and not Program.Stop)) return;
            await ExecuteAsync(JsonSerializer.Deserialize<NodeCommand>(line)!);
        }
    }

    /// <summary>Draws a new reminder, or a change of the last one, which may race with its due time.</summary>
    private Change DrawChange()
    {
        var isNew = _random.Next(3) > 0;
        var id = $"{options.RunName}-{(isNew ? ++_lastNumber : _lastNumber)}";
        return isNew || _random.Pick(false, true)
            ? new Schedule(Reminder.DueIn(id, _random.NextDouble() * MaxDelaySeconds))
            : new Cancel(id);
    }

    private async Task ExecuteAsync(NodeCommand command)
    {
        var beganAt = Stopwatch.GetTimestamp();
        if (command is Change) Report.Observed(new ChangeStarted(command, beganAt));
        switch (command)
        {
            case Schedule { Reminder: var reminder, Id: var id }:
                var headers = new Dictionary<string, string> { [IdHeader] = id };
                await publisher.ScheduleAsync(Topic, reminder, reminder.DueAt, new() { Id = id, Headers = headers });
                break;
            case Cancel(var id):
                await publisher.CancelScheduledAsync(Topic, id);
                break;
            case Pause(var name, var duration):
                var result = await flood.PauseGroupAsync(name, duration);
                Report.Observed(new MembersUnconfirmed(result.UnconfirmedMembers, beganAt));
                break;
            case Resume(var name):
                await flood.ResumeGroupAsync(name);
                break;
            case EndTraffic:
                _hasTraffic = false;
                break;
            case TakeSnapshot:
                Report.Observed(await TakeSnapshotAsync());
                break;
        }
        Report.Observed(new CommandCompleted(command, beganAt, Stopwatch.GetTimestamp()));
    }

    private async Task<JobSnapshot> TakeSnapshotAsync()
    {
        using var file = FloodLogFile.Open(flood.Settings.StorePath);
        List<Reminder> stored = [];
        await foreach (var message in file.ReadAsync(Topic, FloodCodec.Json<Reminder>())) stored.Add(message.Value);
        var members = (await flood.GetGroupsAsync()).Where(group => group.Name == "flood-scheduler")
            .SelectMany(group => group.Members);
        return new JobSnapshot(
            stored, members.Any(member => member.Node == options.Settings["NodeName"] && member.Partitions > 0));
    }

    private abstract class Handler(string name) : IFloodHandler<Reminder>
    {
        public Task HandleAsync(MessageContext<Reminder> context)
        {
            var (at, reminder) = (Stopwatch.GetTimestamp(), context.Value);
            Report.Observed(new ReminderReceived(name, reminder, at, DateTimeOffset.UtcNow - reminder.DueAt));
            if (context.Headers.GetValueOrDefault(IdHeader) != reminder.Id)
                Report.Violation($"'{name}' received a reminder without its header.");
            return Task.CompletedTask;
        }
    }

    private sealed class PausedHandler() : Handler(PausedGroup);

    private sealed class OtherHandler() : Handler(OtherGroup);

    private sealed class SubscriberHandler() : Handler(Subscriber);

    private sealed class Poller : IFloodSingleton
    {
        public async Task RunAsync(SingletonContext run)
        {
            Report.Singleton(isRunning: true);
            await Task.Delay(Timeout.Infinite, run.Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Report.Singleton(isRunning: false);
        }
    }
}
