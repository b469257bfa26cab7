using System.CommandLine;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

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
            using var answer = await NodeClient.QueryAsync(
                parsed.GetValue(node), $"{AdminQueryNames.JobStatus}?id={IdOf(parsed, id)}");
            var status = answer.RootElement;
            if (parsed.GetValue(json)) Console.Out.WriteLine(TerminalSafeJson.TextOf(status));
            if (OptionalText(status, "topic") is null) throw HostException.Failed(Text(status, "note"));
            if (parsed.GetValue(json)) return ExitCodes.Done;
            foreach (var line in JobStatusFormatter.LinesOf(status)) Console.Out.WriteLine(TerminalSanitizer.Of(line));
            return ExitCodes.Done;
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
            using var answer = await NodeClient.ChangeAsync(parsed.GetValue(node), action, request =>
            {
                request.WriteString("id", IdOf(parsed, id));
                request.WriteString("group", parsed.GetValue(group));
            });
            var result = answer.RootElement;
            if (parsed.GetValue(json)) Console.Out.WriteLine(TerminalSafeJson.TextOf(result));
            if (OptionalText(result, "reason") is { } reason) throw HostException.Failed(reason);
            if (!parsed.GetValue(json)) Console.Out.WriteLine(TerminalSanitizer.Of(Text(result, "description")));
            return ExitCodes.Done;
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
