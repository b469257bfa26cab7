using System.Diagnostics;
using System.Text.Json;

namespace FloodActors.Deployments;

/// <summary>Runs a deployment whose nodes execute each <see cref="NodeCommand"/> that the runner sends.</summary>
internal abstract class CommandRunner(string description) : Runner(description)
{
    private static readonly TimeSpan s_snapshotInterval = TimeSpan.FromSeconds(1);

    protected List<NodeProcess> Running => Processes.FindAll(process => !process.Exited.IsCompleted);

    /// <summary>Requests snapshots from all running nodes until no obstacle remains.</summary>
    protected Task InspectAsync(Func<IEnumerable<string>> findObstacles)
    {
        var sinceRequest = Stopwatch.StartNew();
        return WaitAsync(() =>
        {
            if (sinceRequest.Elapsed > s_snapshotInterval)
            {
                Running.ForEach(process => Send(process, new TakeSnapshot()));
                sinceRequest.Restart();
            }
            return findObstacles();
        });
    }

    protected Task ExecuteAsync(NodeProcess process, IEnumerable<NodeCommand> commands)
    {
        var sentAt = Stopwatch.GetTimestamp();
        var sent = commands.ToList();
        sent.ForEach(command => Send(process, command));
        var completed = process.Run.Observations.OfType<CommandCompleted>().Where(one => one.From > sentAt);
        return WaitForStepAsync(() => sent.Except(completed.Select(one => one.Command)).Take(1)
            .Select(command => $"{process.Run.Name} has not completed {command}."));
    }

    protected Task WaitUntilReadyAsync(NodeProcess process) => WaitForStepAsync(
        () => process.Run.IsReady ? [] : [$"{process.Run.Name} is not ready: {process.Run.Health}"]);

    private static void Send(NodeProcess process, NodeCommand command) =>
        process.Send(JsonSerializer.Serialize(command));
}
