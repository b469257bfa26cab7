namespace FloodActors.Storage;

/// <summary>
/// Describes a failure in two ways: for operators, and for health checks. A health check must show only
/// <see cref="ForHealthChecks"/>, because many applications serve their health report without authorization, and the
/// message of an inner exception can hold a secret.
/// </summary>
/// <param name="ForOperators">The reason, and the innermost exception's message.</param>
/// <param name="ForHealthChecks">The reason, and the innermost exception's type.</param>
internal sealed record FailureText(string ForOperators, string ForHealthChecks)
{
    public static FailureText Of(string reason, Exception? error) => new(
        DeadLetterReason.Describe(reason, error),
        DeadLetterReason.Describe(reason, DeadLetterReason.InnermostOf(error)?.GetType().Name));

    public static FailureText Of(Exception error) => Of(error.Message ?? "", error);

    public FailureText Select(Func<string, string> change) => new(change(ForOperators), change(ForHealthChecks));
}
