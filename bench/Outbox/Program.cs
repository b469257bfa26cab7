using System.CommandLine;
using Outbox;

// The benchmark starts this program again as a child process for each replica.
if (args is ["replica", var settings]) return await Replica.RunAsync(settings);

var command = new RootCommand("Compares the outbox with CAP and Wolverine, and measures the inbox, on PostgreSQL.");
foreach (var option in CommandLineOptions.All) command.Add(option);
command.SetAction((options, cancellation) => new OutboxBenchmark(options, cancellation).RunAsync());
return await command.Parse(args).InvokeAsync();
