using System.CommandLine;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>
/// Declares and implements the verbs for one job: <c>flood job</c>, <c>flood cancel-job</c> and <c>flood retry-job</c>.
/// </summary>
internal static class JobControlVerbs
{
    private const string ExampleId = "7f3a9c0e5b214d68a1c4e7092b6d8f35";

    public static Command CreateStatus()
    {
        var command = new CliSubcommand(
            "job", "Prints the state and history of a job or message in each of its groups.", $"flood job {ExampleId}");
        var id = AddId(command);
        var node = QueryVerbs.AddNode(command, QueryVerbs.OrAddress);
        var json = command.AddFlag("--json", "Write one JSON object.");
        command.SetAction(async parsed =>
        {
            var answer = await NodeClient.QueryAsync<JobStatusJson>(
                parsed.GetValue(node), OperatorQueries.JobStatus, ("id", IdOf(parsed, id)));
            answer.Print(
                parsed.GetValue(json), status => status.Topic is null ? [] : JobStatusFormatter.LinesOf(status));
            return answer.Value is { Topic: null, Note: var note } ? throw HostException.Failed(note!) : ExitCodes.Done;
        });
        return command;
    }

    public static Command CreateCancel() => WithAction(OperatorActions.CancelJob, new CliSubcommand(
        "cancel-job", "Cancels a job that waits, runs or is retrying.", $"flood cancel-job {ExampleId}",
        $"flood cancel-job {ExampleId} --group billing"));

    public static Command CreateRetry() => WithAction(OperatorActions.RetryJob, new CliSubcommand(
        "retry-job", "Retries a job now, by ending the delay before its next attempt.",
        $"flood retry-job {ExampleId}"));

    private static Command WithAction(string action, Command command)
    {
        var id = AddId(command);
        var group = command.AddText("--group", "NAME", "The consumer group. Default: the only group of the topic.");
        var node = QueryVerbs.AddNode(command, QueryVerbs.OrAddress);
        var json = command.AddFlag("--json", "Write one JSON object.");
        command.SetAction(async parsed =>
        {
            var answer = await NodeClient.ChangeAsync<JobCommandJson>(
                parsed.GetValue(node), action, new(Id: IdOf(parsed, id), Group: parsed.GetValue(group)));
            answer.Print(parsed.GetValue(json), result => result.Reason is null ? [result.Description] : []);
            return answer.Value.Reason is { } reason ? throw HostException.Failed(reason) : ExitCodes.Done;
        });
        return command;
    }

    private static Argument<string> AddId(Command command) => command.AddArgument<string>(
        "ID", ArgumentArity.ExactlyOne, "The id of the job, as listed by flood jobs or flood messages.");

    private static string IdOf(ParseResult parsed, Argument<string> id) =>
        MessageId.FromText(parsed.GetRequiredValue(id))?.ToString() ?? throw HostException.Usage(
            $"'{parsed.GetValue(id)}' is not the id of a job, which has 32 hexadecimal digits. 'flood jobs' and "
            + "'flood messages' list ids.");
}
