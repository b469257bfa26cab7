namespace FloodActors.Jobs;

/// <summary>Lets a handler find out whether its cancellation token has fired because its job was cancelled.</summary>
public static class JobContextExtensions
{
    /// <summary>
    /// Returns whether somebody has cancelled the job, so that it will never start again. The result is false if the
    /// context's token has fired only for a timeout, a handover to another member or a shutdown. Call this method while
    /// the handler runs, because the result is also false once the handler has ended.
    /// </summary>
    /// <param name="context">The context that the handler has received.</param>
    /// <typeparam name="T">The type of the topic's values.</typeparam>
    public static bool IsJobCancelled<T>(this MessageContext<T> context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return CancelledJobTokens.Contains(context.Cancellation);
    }
}
