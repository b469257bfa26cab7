namespace FloodActors;

/// <summary>
/// The names of the properties of <see cref="FloodSettings"/> that the application has set. All instances are equal, so
/// that settings are compared only by their values.
/// </summary>
internal readonly record struct ExplicitSettings(string[]? Names)
{
    public bool Contains(string name) => Names?.Contains(name) == true;

    public ExplicitSettings With(string name) => Contains(name) ? this : new([.. Names ?? [], name]);

    public bool Equals(ExplicitSettings other) => true;

    public override int GetHashCode() => 0;
}
