using System.CommandLine;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>Declares and implements <c>flood pause</c>, <c>flood resume</c> and <c>flood cancel</c>.</summary>
internal static class JobVerbs
{
    public static Command CreatePause()
    {
        var command = new CliSubcommand(
            "pause", "Pauses a consumer group, singleton task or recurring job on all nodes.", "flood pause billing",
            "flood pause billing --for 30m");
        return WithGroup(command, OperatorActions.Pause, command.AddParsed(
            "--for", "DURATION", "Resume after this time. Default: wait for flood resume.",
            "a positive duration with a unit, such as 30m or 2h", OperatorActions.TryParseDuration));
    }

    public static Command CreateResume() => WithGroup(
        new CliSubcommand("resume", "Resumes a paused consumer group or singleton task.", "flood resume billing"),
        OperatorActions.Resume);

    public static Command CreateCancel()
    {
        var command = new CliSubcommand(
            "cancel", "Cancels a scheduled message. For a job, see cancel-job.", "flood cancel reminders reminder-17");
        var topic = command.AddArgument<string>("TOPIC", ArgumentArity.ExactlyOne, "The topic of the message.");
        var id = command.AddArgument<string>("ID", ArgumentArity.ExactlyOne, "The id, as listed by flood scheduled.");
        var node = AddNode(command);
        command.SetAction(async parsed =>
        {
            var request = new ActionJson(Topic: parsed.GetValue(topic), Id: parsed.GetValue(id));
            var answer =
                await NodeClient.ChangeAsync<CancelledJson>(parsed.GetValue(node), OperatorActions.Cancel, request);
            if (!answer.Value.Cancelled)
                throw HostException.Failed(
                    $"no message {parsed.GetValue(id)} is waiting in the topic {parsed.GetValue(topic)}; it may have "
                    + "been published already. 'flood scheduled' lists the waiting messages.");
            Console.Out.WriteLine(TerminalSanitizer.Of($"The message {parsed.GetValue(id)} is cancelled."));
            return ExitCodes.Done;
        });
        return command;
    }

    public static IEnumerable<string> LinesOf(PauseResultJson result)
    {
        foreach (var group in result.Groups)
            yield return GroupsCommand.TitleOf(group)
                + (group.Pause is { } pause ? $" is paused {GroupsCommand.PeriodOf(pause)}." : " is resumed.");
        foreach (var node in result.Unconfirmed)
            yield return $"The member on {node} has not confirmed the change, and will follow when it receives it.";
    }

    private static Command WithGroup(Command command, string action, Option<TimeSpan?>? duration = null)
    {
        var name = command.AddArgument<string>("NAME", ArgumentArity.ExactlyOne, "The name of the group or task.");
        var topic = command.AddText("--topic", "TOPIC", "Only the group of this topic. Default: all with this name.");
        var node = AddNode(command);
        var json = command.AddFlag("--json", "Write one JSON object.");
        command.SetAction(async parsed =>
        {
            var request = new ActionJson(
                Group: parsed.GetValue(name), Topic: parsed.GetValue(topic),
                Duration: duration is null ? null : parsed.GetValue(duration)?.ToString("c"));
            var answer = await NodeClient.ChangeAsync<PauseResultJson>(parsed.GetValue(node), action, request);
            return answer.Print(parsed.GetValue(json), LinesOf);
        });
        return command;
    }

    private static Option<string?> AddNode(Command command) => QueryVerbs.AddNode(command, QueryVerbs.OrAddress);
}
