using System.Text.RegularExpressions;

namespace FloodActors.Compatibility;

internal enum Outcome
{
    Passed,
    Skipped,

    /// <summary>The test failed, and passed when it was repeated without parallel tests.</summary>
    Retried,

    /// <summary>The test uses an internal type or member that has changed.</summary>
    Unbound,

    /// <summary>An <see cref="IntendedDifference"/> explains the failure.</summary>
    Intended,
    Failed,
}

/// <summary>The result of one test case of a release.</summary>
/// <param name="Name">The full name, with the arguments of a theory.</param>
/// <param name="Outcome">The outcome.</param>
/// <param name="Reason">Why the test did not pass.</param>
internal sealed partial record TestResult(string Name, Outcome Outcome, string Reason)
{
    public string Method => Name.Split('(')[0];

    /// <summary>Explains a failure, if possible. PackageComparisonTests ensures that public members bind.</summary>
    public TestResult Classify(Release release)
    {
        if (Outcome != Outcome.Failed) return this;
        if (BindingError().Match(Reason) is { Success: true } error)
            return this with { Outcome = Outcome.Unbound, Reason = error.Value.Trim() };
        var name = Name[(Method.LastIndexOf('.', Method.LastIndexOf('.') - 1) + 1)..];
        return IntendedDifference.OfTests.FirstOrDefault(entry => entry.Releases.Contains(release.Version)
            && entry.Covers(name) && Reason.Contains(entry.Result ?? "", StringComparison.Ordinal)) is { } intended
            ? this with { Outcome = Outcome.Intended, Reason = intended.Reason } : this;
    }

    [GeneratedRegex(@"System\.(Missing(Method|Field)|TypeLoad|(Method|Field)Access)Exception ?:.*FloodActors.*")]
    private static partial Regex BindingError();
}
