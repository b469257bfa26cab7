namespace FloodActors.Simulation.Tests;

/// <summary>
/// Runs <see cref="RestartPositionSchedule"/> under the usual invariants and <see cref="RestartPositionRules"/>.
/// FLOOD_SCHEDULES and FLOOD_FIRST_SEED override the count and the first seed.
/// </summary>
public sealed class RestartPositionTests
{
    [Fact, Trait("Tier", "Integration")]
    public void Subscribers_resume_or_are_told_and_new_clients_raise_no_alarm()
    {
        var first = int.Parse(Environment.GetEnvironmentVariable("FLOOD_FIRST_SEED") ?? "1");
        var count = int.Parse(Environment.GetEnvironmentVariable("FLOOD_SCHEDULES") ?? "40");

        var failures = Enumerable.Range(first, count).SelectMany(seed => RestartPositionRules
            .Violations(new RestartPositionSchedule((ulong)seed)).Select(text => $"seed {seed}: {text}")).ToList();

        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }
}
