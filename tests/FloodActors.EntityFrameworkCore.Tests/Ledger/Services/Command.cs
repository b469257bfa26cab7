using System.Text.Json.Serialization;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

/// <summary>A request to a replica. <see cref="ReplicaProgram"/> defines what each one does.</summary>
[JsonDerivedType(typeof(Send), "send"), JsonDerivedType(typeof(Cancel), "cancel")]
[JsonDerivedType(typeof(Hold), "hold"), JsonDerivedType(typeof(Release), "release")]
[JsonDerivedType(typeof(CountLinks), "count-links"), JsonDerivedType(typeof(Drain), "drain")]
[JsonDerivedType(typeof(ListDeadLetters), "list-dead-letters")]
internal abstract record Command
{
    public sealed record Send(Transfer Transfer, bool Commits) : Command;

    public sealed record Cancel(int TransferId, bool Commits) : Command;

    public sealed record Hold(HandlerPoint Point) : Command;

    public sealed record Release : Command;

    public sealed record CountLinks : Command;

    public sealed record Drain : Command;

    public sealed record ListDeadLetters(string Topic, string Group) : Command;
}
