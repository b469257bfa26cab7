using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using FloodActors.Remoting;
using static FloodActors.Sections.TlsFiles;

namespace FloodActors.Sections;

/// <summary>Checks at the start that the TLS settings take effect, and that the cluster's seeds agree.</summary>
internal static class TlsChecks
{
    private const string CertificateKey = $"{Section}.certificate";

    /// <summary>True if the system has a port with neither <c>flood.tls</c> nor Akka's TLS.</summary>
    public static bool ListensInClearText(ActorSystem system) =>
        ((ExtendedActorSystem)system).Provider.DefaultAddress is { HasGlobalScope: true } own
        && !HasTlsScheme($"{own}");

    /// <summary>True if the port has no TLS, although the application's configuration has the keys for it.</summary>
    public static bool IsTurnedOff(ActorSystem system) =>
        ListensInClearText(system) && system.Settings.Config.HasPath(CertificateKey)
        && !LibraryDefaults.Supply(system.Settings.Config, CertificateKey);

    /// <exception cref="FloodConfigurationException">A flood would run without the TLS that it sets.</exception>
    public static void ThrowIfIneffective(ExtendedActorSystem system, string flood)
    {
        if (system.Provider.DefaultAddress.HasLocalScope || IsolationSetup.IsIn(system)) return;
        var config = system.Settings.Config;
        var files = Read(config);
        // A named flood may start much later, or never, and until then the port would be open to anyone.
        IEnumerable<string> floods =
            ListensInClearText(system) && config.GetValue("flood.instances")?.GetObject() is { } all
                ? all.Items.Keys : [flood];
        foreach (var path in floods.Select(name => $"flood.instances.{name}.tls"))
            if (Read(config, path) is { } own && own != files)
                throw new FloodConfigurationException(
                    $"{path} has no effect, because all floods share one port. Set {Section}.");
        if (files is null && ListensInClearText(system) && !IsTurnedOff(system)
            && FallbacksOf(config).Any(fallback => fallback.GetString(CertificateKey) is { Length: > 0 }))
            throw new FloodConfigurationException(
                $"{Section} has no effect, because DefaultConfig() overrides it. Add the defaults after your HOCON.");
        if (files is not null && !TransportFastPath.Of(system).HasTransport)
            ReportUnsupported(
                system, hasAkkaTls: !ListensInClearText(system),
                $"{Section} needs the FloodActors transport. Call WithClusteredFlood beside WithFloodPubSub, or create "
                + "the actor system with config.WithFallback(FloodRemoting.Config()). Set no other transport-class.");
    }

    /// <summary>
    /// Fails the start because the transport cannot apply <c>flood.tls</c>. If Akka's TLS protects the port, settings
    /// that were appended after the registration only cause a warning, because such nodes have always started.
    /// </summary>
    public static void ReportUnsupported(ActorSystem system, bool hasAkkaTls, string problem)
    {
        var config = system.Settings.Config;
        var isAppended = FallbacksOf(config).SkipWhile(fallback => fallback.Root != LibraryDefaults.Placeholder.Root)
            .Any(fallback => fallback.GetString(CertificateKey) == config.GetString(CertificateKey));
        if (!hasAkkaTls || !isAppended) throw new FloodConfigurationException(problem);
        EscapingLogger.For(system, typeof(Flood)).Warning(
            "Only Akka's TLS settings apply, so flood.tls.authority does not restrict the peers: {Problem}", problem);
    }

    /// <summary>Empty values are no error, because deployments turn TLS off in this way.</summary>
    public static void WarnIfEmpty(ExtendedActorSystem system)
    {
        if (!IsTurnedOff(system) || IsolationSetup.IsIn(system)) return;
        EscapingLogger.For(system, typeof(Flood)).Warning(
            "TLS is off, because the values of flood.tls (Flood:Tls) are empty, so anyone who reaches the port can "
            + "join. Set the paths of the files, or remove the empty values");
    }

    /// <summary>Reports cluster seeds with the wrong scheme, for which Akka logs errors without end.</summary>
    /// <exception cref="FloodConfigurationException"><c>flood.tls</c> leaves the node no seed to join.</exception>
    public static void CheckClusterSeeds(Settings akka, string scheme, ILoggingAdapter log)
    {
        const string Key = "akka.cluster.seed-nodes";
        if (!akka.HasCluster || akka.Config.GetStringList("akka.remote.enabled-transports").Count > 1) return;
        var (seeds, hasTls) = (akka.Config.GetStringList(Key, []), HasTlsScheme($"{scheme}://"));
        var wrong = seeds.Where(seed => HasTlsScheme(seed) != hasTls).ToList();
        if (wrong.Count == 0) return;
        var problem = $"{Key} (SeedNodes): '{wrong[0]}' cannot be joined: the address of a seed begins with "
            + $"akka.{scheme}:// when TLS is {(hasTls ? "on" : "off")}.";
        if (wrong.Count == seeds.Count && Read(akka.Config) is not null) throw new FloodConfigurationException(problem);
        log.Warning("{Problem}", problem);
    }

    private static IEnumerable<Config> FallbacksOf(Config config)
    {
        for (var fallback = config.Fallback; fallback is not null; fallback = fallback.Fallback)
            if (!fallback.IsEmpty) yield return fallback;
    }

    private static bool HasTlsScheme(string address) =>
        address.Contains("ssl.tcp://", StringComparison.OrdinalIgnoreCase);
}
