namespace FloodActors.Hosting.Jobs;

/// <summary>Validates the name of a job or a recurring job. The name becomes a part of the job's topic name.</summary>
internal static class JobName
{
    private const int MaxLength = 80;

    /// <param name="name">The name.</param>
    /// <param name="kind">"job" or "recurring job", for the error message.</param>
    public static void ThrowIfInvalid(string name, string kind)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (name.Length > MaxLength || name.Split('.').Contains("")
            || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.'))
            throw new ArgumentException(
                $"'{name}' is no valid name for a {kind}. Use 1 to {MaxLength} ASCII letters, digits, "
                + "hyphens and underscores, with single dots between them.", nameof(name));
    }
}
