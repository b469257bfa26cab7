namespace FloodActors.Hosting;

/// <summary>
/// The name by which a registration refers to a flood. The configuration section <c>MarketData</c> creates the flood
/// <c>market-data</c>, so those spellings are equal.
/// </summary>
/// <param name="Text">The name as written, which is also the key of the flood's services.</param>
internal readonly record struct FloodName(string Text)
{
    private readonly string _key = ConfigurationToHoconConverter.KeyOf(Text);

    public static implicit operator FloodName(string text) => new(text);

    public bool Equals(FloodName other) => _key == other._key;

    public override int GetHashCode() => _key.GetHashCode(StringComparison.Ordinal);

    public override string ToString() => Text;
}
