using System.CommandLine;
using FloodActors.Simulation;

namespace FloodActors.Host.Commands;

/// <summary>
/// Declares <c>flood simulate</c>. The options come from the simulator's usage text, and serve help, completion and
/// spelling suggestions; the simulator parses and validates their values.
/// </summary>
internal static class SimulateVerb
{
    public const string Name = "simulate";

    public static Command Create()
    {
        var command = new CliSubcommand(
            Name,
            "Runs a flood of simulated nodes under virtual time, with faults, and checks every guarantee.",
            "flood simulate --nodes 1000 --topology small-world:6 --loss 0.01",
            "flood simulate --schedules 500 --seed 7");
        foreach (var entry in SimulationCommand.Usage.ReplaceLineEndings("\n").Split("\n  --").Skip(1))
            AddOption(command, $"--{entry}");
        command.SetAction(
            parsed => SimulationCommand.Run(
                [.. parsed.Tokens.Skip(1).Select(token => token.Value)], Console.Out, Console.Error));
        return command;
    }

    /// <summary>Adds an option from its entry in the usage text. A fault, which has a time, is repeatable.</summary>
    private static void AddOption(Command command, string entry)
    {
        var parts = entry.Split("  ", 2);
        var description = string.Join(' ', parts[1].Split('\n', StringSplitOptions.TrimEntries));
        if (parts[0].Split(' ') is not [var name, var value]) command.AddFlag(parts[0], description);
        else if (value.StartsWith("AT:", StringComparison.Ordinal)) command.AddRepeatable(name, value, description);
        else command.AddText(name, value, description);
    }
}
