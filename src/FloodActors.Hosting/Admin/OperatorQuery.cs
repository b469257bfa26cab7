namespace FloodActors.Hosting.Admin;

/// <summary>One row of <see cref="OperatorQueries"/>.</summary>
/// <param name="Name">The name on the admin socket, and the HTTP route below <c>/api</c>.</param>
/// <param name="AnswerType">The record of <see cref="AdminJson"/> that the reader returns.</param>
/// <param name="ReadAsync">
/// The reader. It throws an <see cref="ArgumentException"/> for an invalid parameter, and a
/// <see cref="KeyNotFoundException"/> for an unknown name.
/// </param>
/// <param name="Reveals">Decides whether HTTP clients may ask.</param>
/// <param name="Lane">The HTTP API answers one request of each lane at a time. Null for no limit.</param>
internal sealed record OperatorQuery(
    string Name, Type AnswerType, Func<LocalNodeDescription, ListQuery, CancellationToken, Task<object>> ReadAsync,
    Reveals Reveals, QueryLane? Lane);

/// <summary>The confidential data in a query's answer.</summary>
internal enum Reveals
{
    /// <summary>Only names, figures and problems.</summary>
    NoPayloads,

    /// <summary>The payloads of the newest messages, of map values or of dead letters.</summary>
    CurrentPayloads,

    /// <summary>
    /// The payloads or errors of any stored or scheduled message. The option <c>AllowMessageSearch</c> governs these.
    /// </summary>
    StoredPayloads,

    /// <summary>The paths of the node's store and certificates. Only the admin socket answers.</summary>
    LocalPaths,
}

/// <summary>A set of requests that would occupy the node or its memory if they ran concurrently.</summary>
internal enum QueryLane
{
    /// <summary>The searches of the paged lists.</summary>
    Lists,

    /// <summary>Listing, retrying and discarding dead letters, which holds their messages in memory.</summary>
    DeadLetters,

    /// <summary>A snapshot of the log, which stays in memory until the client has read it.</summary>
    Snapshot,
}
