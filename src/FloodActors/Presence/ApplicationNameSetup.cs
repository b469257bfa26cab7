using System.Reflection;
using Akka.Actor;
using Akka.Actor.Setup;

namespace FloodActors.Presence;

/// <summary>Lets a host name the application that its nodes advertise.</summary>
internal sealed class ApplicationNameSetup(Func<ActorSystem, string?> nameOf) : Setup
{
    private readonly Func<ActorSystem, string?> _nameOf = nameOf;

    /// <summary>Returns the host's name for the application, or else the name of the entry assembly.</summary>
    public static string? NameIn(ActorSystem system) =>
        system.Settings.Setup.Get<ApplicationNameSetup>().Value?._nameOf(system) is { Length: > 0 } name
            ? name : Assembly.GetEntryAssembly()?.GetName().Name;
}
