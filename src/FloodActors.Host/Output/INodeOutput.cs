using FloodActors.AspNetCore.Input;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Output;

/// <summary>The user-facing output of a node, as text or JSON. Implementations must be thread-safe.</summary>
internal interface INodeOutput
{
    /// <summary>Reports that the node has started.</summary>
    /// <param name="name">The node name.</param>
    /// <param name="address">The HOST:PORT that other nodes dial.</param>
    /// <param name="joinCommand">The command with which other nodes join.</param>
    void Listening(string name, string address, string joinCommand);

    /// <summary>Reports the state that the node recovered from its store.</summary>
    /// <param name="path">The store file.</param>
    /// <param name="stats">The statistics at startup.</param>
    void StoreOpened(string path, FloodStats stats);

    /// <summary>Reports the OS-assigned port on which the node accepts peers that exchange JSON over TCP.</summary>
    /// <param name="address">The listener's HOST:PORT.</param>
    void Accepting(string address);

    /// <summary>Reports the URL of the dashboard, metrics and API.</summary>
    void Serving(string url);

    void OnEvent(FloodEvent happened);

    /// <summary>Prints a message that was read from a store.</summary>
    void StoredMessage(FloodMessage message);

    void Appended(OutgoingMessage message, bool isNew);

    void Rejected(string reason);

    /// <summary>Prints an informational line. JSON output omits it.</summary>
    void Note(string text);

    void Error(string message);

    void Peers(PeersJson peers);

    void Data(FloodData data);

    void Stats(FloodStats stats);

    void Help();

    /// <summary>
    /// Prints any count of skipped messages that rate limiting has delayed. Called before the program exits.
    /// </summary>
    void Flush();
}
