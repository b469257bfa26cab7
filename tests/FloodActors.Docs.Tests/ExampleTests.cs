using System.Diagnostics;
using FloodActors.Compatibility;
using Microsoft.AspNetCore.Builder;

namespace FloodActors.Docs.Tests;

/// <summary>
/// Compiles and runs the documentation's C# straight from the pages; see <see cref="DocExampleProgram"/>.
/// </summary>
public sealed class ExampleTests
{
    private static readonly ManualExamples s_examples = new(Repository.Root);

    public static TheoryData<string> Pages => [.. s_examples.Pages];

    [Theory]
    [MemberData(nameof(Pages))]
    public Task Examples_compile_and_print_what_the_page_says(string page) => s_examples.RunAsync(page);

    [BaselineFact]
    [Trait("Tier", "Integration")]
    [Trait("Stage", "Compatibility")]
    public async Task Examples_of_the_baseline_run_unchanged_with_the_current_build()
    {
        var examples = new ManualExamples(await Baseline.SourceAsync());

        Assert.Contains("README.md", examples.Pages);
        await Assert.AllAsync(examples.Pages, examples.RunAsync);
    }

    [Fact]
    public void Each_instance_of_the_README_example_has_a_fixed_port_by_which_peers_recognise_it()
    {
        var commands = File.ReadLines(Repository.PathOf("README.md"))
            .Where(line => line.Contains("--Flood:Seeds", StringComparison.Ordinal)).ToList();

        Assert.Equal(2, commands.Count);
        Assert.All(commands, command => Assert.Matches("--Flood:Port [1-9]", command));
    }

    [Theory]
    [InlineData("CS0103", "Console.WriteLine(undeclared);")]
    [InlineData("not a number", "int.Parse(\"not a number\");")]
    [InlineData("without waiting", "await using var app = WebApplication.Create(args); await app.StartAsync();")]
    [InlineData("CS8803", "Console.WriteLine(1); record Price;", "// Add at the end\nConsole.WriteLine(2);")]
    [InlineData("CS0246", "using System.Text; new StringBuilder();", "new StringBuilder();")]
    [InlineData("0 lines match", "Console.WriteLine(1);", "// Add above app.Run()\nConsole.WriteLine(2);")]
    public async Task Example_that_does_not_work_as_pasted_fails_its_test(string error, params string[] blocks)
    {
        var page = blocks.Select(code => new CodeBlock("csharp", code, Line: 1));

        var failure = await Record.ExceptionAsync(
            () => DocExampleRunner.RunAsync(DocExampleProgram.Assemble(page)[^1]));

        Assert.Contains(error, failure?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Runner_does_not_stop_a_host_that_was_being_built_when_its_example_began()
    {
        await using var otherHost = WebApplication.Create();
        using var otherBuild = new DiagnosticListener("Microsoft.Extensions.Hosting");
        var (started, otherBuilt) = (new TaskCompletionSource(), new TaskCompletionSource());
        var example = DocExampleProgram.Assemble([new("csharp", "WebApplication.Create(args).Run();", Line: 1)])[0];
        var run = DocExampleRunner.RunAsync(example, _ =>
        {
            started.SetResult();
            return otherBuilt.Task;
        });
        await Task.WhenAny(started.Task, run);

        otherBuild.Write("HostBuilt", otherHost);
        otherBuilt.SetResult();

        await run.WaitAsync(otherHost.Lifetime.ApplicationStopping);
        Assert.False(otherHost.Lifetime.ApplicationStopping.IsCancellationRequested);
    }
}
