namespace FloodActors.Deployments;

/// <summary>Checks the first line of a report, by which <c>.ci/results.sh</c> decides on a retry.</summary>
public sealed class RunnerTests
{
    [Theory]
    [InlineData(false, false, "Timed out waiting until the node is ready.")]
    [InlineData(false, true, "A rule is broken: An order is repeated.")]
    [InlineData(true, false, "A rule is broken: An order is missing.")]
    public async Task Report_starts_with_a_timeout_only_if_no_rule_is_broken(
        bool hasLoss, bool hasRepeat, string verdict)
    {
        await using var runner = new StalledRunner(hasLoss, hasRepeat);

        Assert.StartsWith(verdict, await runner.RunAsync(), StringComparison.Ordinal);
    }

    [UnixFact, Trait("Tier", "Integration")]
    public async Task Crash_is_a_failed_start_only_before_the_node_has_been_ready()
    {
        await using var early = new CrashingRunner("exit 3");
        await using var late = new CrashingRunner("echo @ 0 ready; exit 3");

        Assert.StartsWith("Failed to start: a ended with code 3.", await early.RunAsync(), StringComparison.Ordinal);
        Assert.StartsWith("A rule is broken: a ended with code 3.", await late.RunAsync(), StringComparison.Ordinal);
    }

    private sealed class StalledRunner(bool hasLoss, bool hasRepeat) : Runner("A stalled deployment")
    {
        protected override TimeSpan WaitTimeout => TimeSpan.Zero;

        protected override IEnumerable<string> FindViolations() => hasRepeat ? ["An order is repeated."] : [];

        protected override Task RunEventsAsync() =>
            hasLoss ? WaitAsync(() => ["An order is missing."]) : WaitAsync(() => false, "the node is ready");
    }

    private sealed class CrashingRunner(string script) : Runner("A crashing deployment")
    {
        protected override Task RunEventsAsync()
        {
            Processes.Add(new NodeProcess(new NodeRun(0, "a", []), ["sh", "-c", script], Folder));
            return WaitAsync(() => false, "the process has crashed");
        }
    }
}
