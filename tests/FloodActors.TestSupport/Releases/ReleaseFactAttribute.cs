namespace FloodActors.Compatibility;

/// <summary>
/// Marks a test that needs an earlier release. Without git history, as in a source archive, the test is skipped with a
/// reason. In CI the test runs anyway and fails, so that no compatibility check is silently skipped.
/// </summary>
public sealed class ReleaseFactAttribute : FactAttribute
{
    public ReleaseFactAttribute() => Skip = Releases.WhySkipped;
}

/// <inheritdoc cref="ReleaseFactAttribute"/>
public sealed class ReleaseTheoryAttribute : TheoryAttribute
{
    public ReleaseTheoryAttribute() => Skip = Releases.WhySkipped;
}

file static class Releases
{
    public static string? WhySkipped { get; } =
        Environment.GetEnvironmentVariable("CI") == "true" ? null : Release.Missing;
}
