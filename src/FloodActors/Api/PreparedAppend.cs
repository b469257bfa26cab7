namespace FloodActors;

/// <summary>An encoded append that has not been traced or queued yet.</summary>
/// <param name="Subject">The topic, codec and key, or null.</param>
/// <param name="Request">The request, unless the append is rejected.</param>
/// <param name="Rejection">The rejection, which has been counted, or null.</param>
internal readonly record struct PreparedAppend(
    TopicCodecAndKey? Subject, AppendRequest Request, FloodRejection? Rejection = null)
{
    /// <summary>
    /// False for keyed values, which are conflated and cannot build a backlog, and for the library's own records, whose
    /// leases must not wait for the application's bursts.
    /// </summary>
    public bool IsPaced => !Request.HasKey && !ReservedTopics.Has(Request.Header);

    public PreparedAppend Until(DurabilityLevel level) => this with { Request = Request with { Until = level } };
}
