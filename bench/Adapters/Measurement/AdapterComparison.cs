using AdapterBenchmarks.Servers;

namespace AdapterBenchmarks.Measurement;

/// <summary>One system's latency, and its CPU time for each message, at one message per millisecond.</summary>
internal sealed record LightLoadRun(double MedianUs, double P99Us, CpuMicroseconds Cpu);

/// <summary>One system's throughput at saturation, and the CPU time of all its processes for each message.</summary>
internal sealed record SaturatedRun(double MessagesPerSecond, double CpuUs);

/// <summary>The results of one system. Each list has an entry for each run.</summary>
internal sealed class ContestantResults
{
    public List<LightLoadRun> TwoServers { get; } = [];

    public List<LightLoadRun> ThreeServers { get; } = [];

    public List<SaturatedRun> Saturated { get; } = [];

    public List<int> LostInCut { get; } = [];
}

/// <summary>Compares an adapter's latency, throughput, CPU time and losses with those of its alternative.</summary>
internal static class AdapterComparison
{
    public const int MessagesInCut = 1_000;

    private const int WarmUpSeconds = 7;
    private const int RunSeconds = 2;

    private static readonly TimeSpan CutDuration = TimeSpan.FromSeconds(2);

    public static async Task<Dictionary<Contestant, ContestantResults>> RunAsync(Matchup[] matchups, int runs)
    {
        var results = matchups.SelectMany(matchup => matchup.Both).ToDictionary(c => c, _ => new ContestantResults());
        foreach (var matchup in matchups) await MeasureSpeedAsync(matchup, runs, results);
        // Losses do not depend on speed, so the systems are cut concurrently to save time.
        await Task.WhenAll(results.Select(each => MeasureLossAsync(each.Key, runs, each.Value)));
        return results;
    }

    private static async Task MeasureSpeedAsync(
        Matchup matchup, int runs, Dictionary<Contestant, ContestantResults> results)
    {
        await using var flood = new Deployment(matchup.Flood, isCuttable: false);
        await using var alternative = new Deployment(matchup.Alternative, isCuttable: false);
        Deployment[] both = [flood, alternative];
        await Task.WhenAll(both.Select(deployment => deployment.StartAsync()));
        // The JIT compiler needs a second round, because it compiles the code of four new processes at once.
        await WarmUpAsync(both);
        await WarmUpAsync(both);
        for (var run = 0; run < runs; run++)
            foreach (var deployment in both)
            {
                results[deployment.Contestant].TwoServers.Add(await MeasureLightLoadAsync(deployment));
                results[deployment.Contestant].Saturated.Add(await MeasureSaturatedAsync(deployment));
            }

        await Task.WhenAll(both.Select(deployment => deployment.AddServerAsync(ServerRole.Uninterested)));
        await WarmUpAsync(both);
        for (var run = 0; run < runs; run++)
            foreach (var deployment in both)
                results[deployment.Contestant].ThreeServers.Add(await MeasureLightLoadAsync(deployment));
    }

    /// <summary>Ends with light load, which takes other code paths and leaves the cores to the JIT compiler.</summary>
    private static async Task WarmUpAsync(Deployment[] deployments)
    {
        await Task.WhenAll(deployments.Select(d => d.Sender.ExecuteAsync(ServerCommand.Saturate, WarmUpSeconds)));
        await Task.WhenAll(deployments.Select(deployment => MeasureLightLoadAsync(deployment, WarmUpSeconds)));
    }

    private static async Task<LightLoadRun> MeasureLightLoadAsync(Deployment deployment, int seconds = RunSeconds)
    {
        var before = deployment.ReadCpu();
        var sent = await deployment.Sender.ExecuteAsync(ServerCommand.SendEveryMillisecond, seconds);
        var cpu = deployment.ReadCpu().PerMessageSince(before, sent[0]);
        var latencies = await deployment.Receiver.ExecuteAsync(ServerCommand.TakeLatencies);
        return new(latencies[0], latencies[1], cpu);
    }

    private static async Task<SaturatedRun> MeasureSaturatedAsync(Deployment deployment)
    {
        var before = deployment.ReadCpu();
        var answer = await deployment.Sender.ExecuteAsync(ServerCommand.Saturate, RunSeconds);
        var (sent, seconds) = (answer[0], answer[1]);
        return new(sent / seconds, deployment.ReadCpu().PerMessageSince(before, sent).Total);
    }

    private static async Task MeasureLossAsync(Contestant contestant, int runs, ContestantResults results)
    {
        await using var deployment = new Deployment(contestant, isCuttable: true);
        await deployment.StartAsync();
        for (var run = 0; run < runs; run++)
        {
            deployment.Cut();
            var cutEnded = Task.Delay(CutDuration);
            await Task.Delay(CutDuration / 4); // lets the proxies close their sockets
            await deployment.Sender.ExecuteAsync(ServerCommand.SendDuringCut, MessagesInCut);
            await cutEnded;
            deployment.Heal();
            await deployment.Sender.ExecuteAsync(ServerCommand.WaitUntilConnected);
            // FusionCache's Redis backplane does not keep the order, so a message may arrive after the check.
            await Task.Delay(CutDuration / 4);
            var arrived = await deployment.Receiver.ExecuteAsync(ServerCommand.TakeArrivalsFromCut);
            results.LostInCut.Add(MessagesInCut - (int)arrived[0]);
        }
    }
}
