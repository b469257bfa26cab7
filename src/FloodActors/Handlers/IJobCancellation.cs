namespace FloodActors;

/// <summary>Tells the cancellation of a job from the other reasons for which a handler's token fires.</summary>
internal interface IJobCancellation
{
    bool IsJobCancelled { get; }
}
