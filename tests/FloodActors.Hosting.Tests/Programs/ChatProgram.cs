using Akka.Actor;
using FloodActors;

namespace Guides;

/// <summary>A console chat without a host, with the local port and the peer address as arguments.</summary>
internal static class ChatProgram
{
    public const string Name = "chat";

    public static async Task Run(int port, string peer)
    {
        using var system = ActorSystem.Create("flood", $$"""
            akka.loglevel = WARNING # only the chat is printed
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
            akka.remote.dot-netty.tcp.transport-class = "FloodActors.Remoting.FloodTransport, FloodActors"
            flood.peers = ["{{peer}}"] # dialled until it answers, and again whenever the link is lost
            """);

        var flood = Flood.Start(system, new FloodCallbacks
        {
            OnMessage = message => Console.WriteLine($"{message.From}: {message.AsText()}"),
            OnConnect = id => Console.WriteLine($"connected: {id}"),
            OnDisconnect = (id, reason) => Console.WriteLine($"disconnected: {id}, {reason}"),
        });

        var chat = Task.Run(async () =>
        {
            while (Console.ReadLine() is { } line)
            {
                switch (await flood.AppendAsync(line)) // text; JSON, bytes and objects work the same way
                {
                    case Appended { IsNew: false }: Console.WriteLine("seen before"); break;
                    case Rejected { Rejection: var why }: Console.WriteLine(why.Message); break;
                }
            }
        });
        await Task.WhenAny(chat, flood.Completion); // the end of the input, or a signal: then Akka has the flood leave

        FlushResult left = await flood.LeaveAsync(); // sends what peers still need, and says goodbye
        foreach (var (id, outcome, _) in left.Peers) Console.WriteLine($"{id}: {outcome}");
    }
}
