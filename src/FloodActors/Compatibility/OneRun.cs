using System.ComponentModel;

namespace FloodActors;

/// <summary>
/// The context of one invocation of a singleton task's function. This is the earlier form of
/// <see cref="SingletonContext"/>.
/// </summary>
/// <param name="Number">The fencing token: see <see cref="SingletonContext.FencingToken"/>.</param>
/// <param name="Cancellation">Fires when another node may take over, and when this node leaves.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record OneRun(long Number, CancellationToken Cancellation);
