using Akka.Actor;
using Akka.Event;

namespace FloodActors.Store.Tests;

public sealed class StorePathWarningTests
{
    [Theory]
    [InlineData(":memory:", "Flood:Isolated")]
    [InlineData("file:/data/x.db", "not a URI")]
    [InlineData("Data Source=x.db", "not a connection string")]
    [InlineData("x.db # the store", "comment in an env file")]
    [InlineData("x#1.db", null)]
    public async Task Path_that_looks_like_a_URI_or_connection_string_logs_a_warning(string path, string? advice)
    {
        var system = ActorSystem.Create("paths", "akka { loglevel = WARNING, stdout-loglevel = OFF }");
        var collector = AkkaLogCollector.Of(system, typeof(Warning));
        var warnings = collector.Messages.Where(line => line.Contains("used as a file name"));
        // A relative store is created in the working directory.
        var created = Path.GetFullPath(path.Split('/')[0]);
        try
        {
            try
            {
                Flood.Start(system, configure: settings => settings with { NodeName = "node", StorePath = path });
            }
            catch (FloodConfigurationException) when (OperatingSystem.IsWindows())
            {
                // Windows allows no colon in a file name. The warning precedes the failure.
            }
            await collector.FlushAsync();
            if (advice is null) Assert.Empty(warnings);
            else Assert.Contains(advice, Assert.Single(warnings));
        }
        finally
        {
            await system.Terminate();
            if (Directory.Exists(created)) Directory.Delete(created, recursive: true);
            foreach (var file in Directory.GetFiles(".", $"{Path.GetFileName(created)}*")) File.Delete(file);
        }
    }
}
