namespace FloodActors.Compatibility;

/// <summary>
/// Marks a test that needs the <see cref="Baseline"/>. Without git history, as in a source archive, the test is skipped
/// with a reason. In CI the test runs anyway and fails, so that no compatibility check is silently skipped.
/// </summary>
public sealed class BaselineFactAttribute : FactAttribute
{
    public BaselineFactAttribute() => Skip = WhySkipped;

    internal static string? WhySkipped => Environment.GetEnvironmentVariable("CI") == "true" ? null : Baseline.Missing;
}

/// <inheritdoc cref="BaselineFactAttribute"/>
public sealed class BaselineTheoryAttribute : TheoryAttribute
{
    public BaselineTheoryAttribute() => Skip = BaselineFactAttribute.WhySkipped;
}
