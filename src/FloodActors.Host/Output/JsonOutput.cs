using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using FloodActors.AspNetCore.Input;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Output;

/// <summary>
/// Writes one JSON object per line for scripts. The event names and fields are stable; docs/reference/cli.md lists
/// them.
/// </summary>
internal sealed class JsonOutput(BufferedLineWriter sink) : INodeOutput
{
    private readonly object _gate = new();
    private readonly Utf8JsonWriter _json = new(Stream.Null, AdminJson.WriterOptions);
    private ArrayBufferWriter<byte> _buffer = new(4096);

    public void Listening(string name, string address, string joinCommand) =>
        Write(new EventJson(JsonEventNames.Listening, Name: name, Address: address));

    public void StoreOpened(string path, FloodStats stats)
    {
        var store = StatsJson.Of(stats)["store"]!.AsObject();
        store.Insert(0, "path", path);
        store.Insert(1, "keys", stats.Keys);
        Write(JsonEventNames.Store, store);
    }

    public void StoredMessage(FloodMessage message) => OnEvent(new MessageReceived(message));

    public void Serving(string url) => Write(new EventJson(JsonEventNames.Serving, Url: url));

    public void Accepting(string address) => Write(new EventJson(JsonEventNames.Accepting, Address: address));

    public void Appended(OutgoingMessage message, bool isNew) =>
        WriteLine((message, isNew), static (json, state) =>
        {
            json.WriteStartObject();
            json.WriteString("event", JsonEventNames.Appended);
            json.WritePropertyName("payload");
            if (state.message.Text is { } text) json.WriteStringValue(text);
            else json.WriteRawValue(state.message.Json.Span, skipInputValidation: true);
            json.WriteBoolean("new", state.isNew);
            json.WriteEndObject();
        });

    public void Rejected(string reason) => Write(new EventJson(JsonEventNames.Rejected, Reason: reason));

    public void Note(string text)
    {
        // Notes are only for human-readable output.
    }

    public void Error(string message) => Write(new EventJson(JsonEventNames.Error, Message: message));

    public void OnEvent(FloodEvent happened)
    {
        // Skip this node's own messages here, because the Appended method prints them in input order.
        if (happened is MessageAppended || !EventView.IsReported(happened)) return;
        Write(EventView.RecordOf(happened));
    }

    public void Peers(PeersJson peers) => Write(peers with { Event = JsonEventNames.Peers });

    public void Data(FloodData data) => Write(DataJson.Of(data) with { Event = JsonEventNames.Data });

    public void Stats(FloodStats stats) => Write(JsonEventNames.Stats, StatsJson.Of(stats));

    public void Help() => Error(SlashCommands.Usage);

    public void Flush()
    {
        // There is nothing to flush, because JSON output is not rate-limited.
    }

    private void Write(object record) => WriteLine(record, AdminJson.Write);

    private void Write(string name, JsonObject fields)
    {
        fields.Insert(0, "event", name);
        Write(fields);
    }

    private void WriteLine<T>(T state, Action<Utf8JsonWriter, T> write)
    {
        lock (_gate)
        {
            _json.Reset(_buffer);
            write(_json, state);
            _json.Flush();
            _buffer.Write("\n"u8);
            sink.Write(TerminalSafeJson.Apply(_buffer.WrittenSpan));
            // Release the buffer after a very large line.
            if (_buffer.Capacity > 1 << 20) _buffer = new ArrayBufferWriter<byte>(4096);
            else _buffer.ResetWrittenCount();
        }
    }
}
