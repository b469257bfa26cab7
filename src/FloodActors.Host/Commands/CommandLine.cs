using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using FloodActors.Host.Terminal;

namespace FloodActors.Host.Commands;

/// <summary>
/// Builds the <c>flood</c> command line with System.CommandLine. Each <c>…Verb</c> class declares the options and help
/// text of a subcommand and passes the parsed values to a <c>…Command</c> class. <c>run</c> is the default subcommand.
/// </summary>
internal static class CommandLine
{
    /// <summary>The file that the entry point in deploy/Dockerfile passes ahead of the container's arguments.</summary>
    private const string ImageConfigFile = "/etc/flood/node.conf";

    private static readonly string[] VersionOptions = ["-v", "-V", "--version"];
    private static readonly string[] RootOptions = ["-h", "-?", "--help", .. VersionOptions];

    private static bool IsInContainer => Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") == "true";

    public static RootCommand Create()
    {
        var root = new RootCommand(
            "Runs and inspects nodes of a flood, in which every message is delivered once to every node.")
        {
            RunVerb.Create(),
            SendVerb.Create(),
            SubscribeVerb.Create(),
            QueryVerbs.CreateGet(),
            QueryVerbs.CreateKeys(),
            ListVerbs.CreateMaps(),
            QueryVerbs.CreatePeers(),
            QueryVerbs.CreateNodes(),
            QueryVerbs.CreateTopics(),
            ListVerbs.CreateMessages(),
            QueryVerbs.CreateGroups(),
            JobVerbs.CreatePause(),
            JobVerbs.CreateResume(),
            ListVerbs.CreateJobs(),
            JobControlVerbs.CreateStatus(),
            JobControlVerbs.CreateCancel(),
            JobControlVerbs.CreateRetry(),
            ListVerbs.CreateRetrying(),
            ListVerbs.CreateScheduled(),
            JobVerbs.CreateCancel(),
            RecurringJobVerbs.CreateList(),
            RecurringJobVerbs.CreateRuns(),
            RecurringJobVerbs.CreateTrigger(),
            QueryVerbs.CreateStats(),
            LogVerb.Create(),
            StoreVerbs.CreateBackup(),
            StoreVerbs.CreateCheck(),
            DeadLetterVerbs.CreateList(),
            DeadLetterVerbs.CreateRetry(),
            DeadLetterVerbs.CreateDeleteGroup(),
            DemoVerb.Create(),
            SimulateVerb.Create(),
            CompletionVerb.Create(),
            ManPageVerb.Create(),
            Help(),
            DemoVerb.CreateNode(),
        };
        root.HelpName = LaunchCommandDetector.Command;
        foreach (var option in root.Options)
        {
            if (option is VersionOption)
            {
                option.Aliases.Add("-v");
                option.Aliases.Add("-V");
            }
            if (option is HelpOption { Action: HelpAction help }) option.Action = new HelpWithExamplesAction(help);
        }
        return root;
    }

    /// <summary>Parses the arguments that follow the program name.</summary>
    public static ParseResult Parse(string[] args) =>
        Create().Parse(WithVerb(IsInContainer ? FromImageEntryPoint(args) : args), Configuration());

    /// <summary>Parses a partial command line for shell completion.</summary>
    public static ParseResult Parse(string line) => Create().Parse(line, Configuration());

    /// <summary>
    /// Rewrites <c>flood --port 4053</c> to <c>flood run --port 4053</c>, and <c>flood help send</c> to <c>flood send
    /// --help</c>.
    /// </summary>
    public static string[] WithVerb(string[] args) => args switch
    {
        [] => [RunVerb.Name],
        ["help", .. var rest] => [.. rest, "--help"],
        [var first, ..] when first.StartsWith('-') && !RootOptions.Contains(first) => [RunVerb.Name, .. args],
        _ => args,
    };

    /// <summary>
    /// Lets <c>docker run IMAGE VERB</c> run any verb. The image's configuration file describes its node, and needs
    /// that node's environment variables, so only <c>run</c> receives the file.
    /// </summary>
    public static string[] FromImageEntryPoint(string[] args) => args switch
    {
        ["--config", ImageConfigFile, RunVerb.Name, .. var rest] => ["--config", ImageConfigFile, .. rest],
        ["--config", ImageConfigFile, var first, ..] when !first.StartsWith('-') || VersionOptions.Contains(first) =>
            args[2..],
        _ => args,
    };

    /// <summary>Disables response files, because a message may start with '@'.</summary>
    private static ParserConfiguration Configuration() =>
        new() { ResponseFileTokenReplacer = null, EnablePosixBundling = false };

    /// <summary>
    /// Exists only so that <c>help</c> appears in the list of verbs; <see cref="WithVerb"/> implements it.
    /// </summary>
    private static Command Help()
    {
        var command = new CliSubcommand("help", "Shows help for a verb, or lists all verbs.");
        command.AddArgument<string?>("VERB", ArgumentArity.ZeroOrOne, "The verb to explain.");
        return command;
    }

    private sealed class HelpWithExamplesAction(HelpAction help) : SynchronousCommandLineAction
    {
        private const string RootExample = "flood help run";

        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parsed)
        {
            var command = parsed.CommandResult.Command;
            if (command is not CliSubcommand && parsed.UnmatchedTokens.Count > 0)
                throw HostException.Usage(UsageErrorFormatter.Describe(parsed)!);
            help.MaxWidth = TerminalCapabilities.Width();
            help.Invoke(parsed);
            var examples = command is CliSubcommand verb
                ? verb.Examples
                : [RootExample, .. command.Subcommands.OfType<CliSubcommand>().SelectMany(v => v.Examples.Take(1))];
            if (examples.Count == 0) return ExitCodes.Done;
            Console.Out.WriteLine("Examples:");
            foreach (var example in examples) Console.Out.WriteLine($"  {LaunchCommandDetector.In(example)}");
            Console.Out.WriteLine();
            return ExitCodes.Done;
        }
    }
}
