using System.Text.Json.Serialization;

namespace FloodActors.Deployments;

/// <summary>An input line of a node of a <see cref="CommandRunner"/>.</summary>
[JsonDerivedType(typeof(PublishJobs), nameof(PublishJobs))]
[JsonDerivedType(typeof(PublishHistory), nameof(PublishHistory))]
[JsonDerivedType(typeof(WriteMap), nameof(WriteMap))]
[JsonDerivedType(typeof(ReleaseJobs), nameof(ReleaseJobs))]
[JsonDerivedType(typeof(TakeSnapshot), nameof(TakeSnapshot))]
[JsonDerivedType(typeof(Schedule), nameof(Schedule))]
[JsonDerivedType(typeof(Cancel), nameof(Cancel))]
[JsonDerivedType(typeof(Pause), nameof(Pause))]
[JsonDerivedType(typeof(Resume), nameof(Resume))]
[JsonDerivedType(typeof(EndTraffic), nameof(EndTraffic))]
internal abstract record NodeCommand;
