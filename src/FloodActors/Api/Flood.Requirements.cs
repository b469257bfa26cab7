namespace FloodActors;

/// <content>Refuses the features that this flood's settings do not allow.</content>
public sealed partial class Flood
{
    private string SettingsPath => Name == DefaultName ? "flood" : $"flood.instances.{Name}";

    /// <summary>Refuses a feature that needs a store. Its description begins the error message.</summary>
    internal void ThrowIfNoStore(string feature)
    {
        if (Settings.StorePath.Length == 0)
            throw new InvalidOperationException(
                $"{feature} needs a store, but this flood has no store. Give every node its own file:\n"
                + $"{SettingsPath}.store.path = \"data/flood.db\"");
    }

    /// <summary>Refuses a feature that repeats messages. Its description begins the error message.</summary>
    internal void ThrowIfSequenceIds(string feature)
    {
        if (Settings.MessageId != MessageIdMode.Content)
            throw new InvalidOperationException(
                $"{feature} needs {SettingsPath}.message-id = content, because sequence ids cannot recognize a "
                + "message that is published again. Change the setting on all nodes, or use another named flood.");
    }
}
