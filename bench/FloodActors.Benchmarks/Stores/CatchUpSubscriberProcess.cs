using System.Diagnostics;
using FloodActors.Benchmarks.Systems;

namespace FloodActors.Benchmarks.Stores;

/// <summary>The hidden <c>store-reader</c> command: a subscriber process that reads up to a given message.</summary>
internal static class CatchUpSubscriberProcess
{
    public const string Verb = "store-reader";

    private const string DoneMarker = "caught up";
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(100);

    /// <summary>
    /// Runs a subscriber process. Returns the elapsed and CPU seconds until it has received the given message.
    /// </summary>
    public static async Task<(double Seconds, double Cpu)> Start(TemporaryStoreUnderTest store, int last)
    {
        var start = WorkerProcess.StartInfo(
            [Verb, store.StoreKind == StoreKind.Flood ? store.Folder : "", store.Log.Address, $"{last}"]);
        var clock = Stopwatch.StartNew();
        await using var worker = new WorkerProcess(Verb, start, DoneMarker.Equals) { ReplyTimeout = s_timeout };
        await worker.ReadAsync($"read up to message {last}");
        var result = (clock.Elapsed.TotalSeconds, worker.Process.TotalProcessorTime.TotalSeconds);
        await worker.StopAsync();
        return result;
    }

    public static async Task Run(string folder, string address, int last)
    {
        await using IDurableMessageLog log = folder.Length > 0
            ? new FloodDurableLog(folder, "subscriber", address) : await JetStreamDurableLog.Open(address);
        await log.Read("subscriber", message => TestMessage.IdOf(message.Span).Number != last);
        Console.WriteLine(DoneMarker);
        Console.ReadLine();
    }
}
