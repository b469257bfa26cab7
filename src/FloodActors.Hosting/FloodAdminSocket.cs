using Akka.Actor;
using Akka.Event;
using FloodActors.Hosting.Admin;

namespace FloodActors.Hosting;

/// <summary>Lets CLI commands such as <c>flood peers</c> and <c>flood stats</c> find a node.</summary>
public static class FloodAdminSocket
{
    /// <summary>
    /// Answers the read-only queries of this user's CLI on a local socket, until the node ends. Call this once for a
    /// node that runs without a host. A hosted node has <see cref="FloodHostingOptions.AdminSocket"/> instead.
    /// </summary>
    /// <remarks>If the socket cannot be opened, the reason is logged and the node runs without it.</remarks>
    public static void Open(Flood flood)
    {
        ArgumentNullException.ThrowIfNull(flood);
        var system = ((ActorRefWithCell)flood.Actor).Underlying.System;
        var log = EscapingLogger.For(system, typeof(AdminSocketServer));
        var server = AdminSocketServer.Open(new LocalNodeDescription(flood), note => log.Info(note));
        if (server is null) return;
        flood.Completion.ContinueWith(
            _ => server.DisposeAsync().AsTask(), CancellationToken.None, TaskContinuationOptions.None,
            TaskScheduler.Default);
    }
}
