using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Presence;
using FloodActors.Queries;
using FloodActors.Wire;

namespace FloodActors.Jobs;

/// <summary>Answers other nodes' built-in queries about jobs, and sends this node's queries to other nodes.</summary>
internal static class JobResponders
{
    /// <summary>
    /// The name of the query that asks a node for a <see cref="MemberJobReport"/> from each of its consumer group
    /// members.
    /// </summary>
    public const string MembersQuery = "$flood.job-members";

    /// <summary>
    /// The name of the query that asks a node for a job's complete status, as a <see cref="JobLookup"/>. A node without
    /// a store sends this query, because it has no history of jobs itself.
    /// </summary>
    public const string StatusQuery = "$flood.job-status";

    /// <summary>
    /// The bytes that are subtracted from an answer's size limit to leave room for the envelope around its body.
    /// </summary>
    private const int EnvelopeBytes = 2 << 10;

    /// <summary>
    /// Registers the responders for other nodes' queries about jobs, in the background. The method does nothing if this
    /// node has no store.
    /// </summary>
    public static void Start(Flood flood)
    {
        if (flood.Settings.StorePath.Length > 0)
            BackgroundWork.Start(flood, "answer questions about jobs", flood.Services.JobRespondersAsync);
    }

    /// <summary>
    /// Returns what each consumer group member on this node knows about a message. If <paramref name="topic"/> is
    /// given, the members of that topic's groups report. Otherwise only the members that have the message and have not
    /// finished it report.
    /// </summary>
    public static MemberJobReport[] ReportsOf(Flood flood, MessageId id, string? topic) =>
    [
        .. flood.Services.Members.All.Where(member => member.Definition.Topic is { } own && own == (topic ?? own))
            .Select(member => member.DescribeJob(id)).OfType<MemberJobReport>()
            .Where(report => topic is not null || report.State is not (JobState.Unknown or JobState.Finished)),
    ];

    /// <summary>
    /// Returns the most bytes that the answer from <paramref name="node"/> may have. If every node on some path to that
    /// node can forward point-to-point (addressed) messages, the limit for such messages applies. Otherwise the answer
    /// is relayed through the whole flood, which has its own limit.
    /// </summary>
    public static int MaxAnswerBytes(PresenceService presence, NodeAdvertisement node)
    {
        var hasPath = node.Address == presence.Address || presence.PathTo(node.Address, out _) is not null;
        return (hasPath ? AddressedRecord.MaxBodyBytes : FallbackMessageSender.MaxRelayedBytes) - EnvelopeBytes;
    }

    /// <summary>
    /// Returns a few reachable nodes that answer questions about jobs. The log is replicated, so further nodes would
    /// give the same answer. A node that has just started gets a second to discover one.
    /// </summary>
    public static async Task<List<NodeAdvertisement>> FindStoresAsync(Flood flood, CancellationToken cancellation)
    {
        var presence = await flood.Services.PresenceAsync().ConfigureAwait(false);
        for (var start = Stopwatch.GetTimestamp(); ; await Task.Delay(20, cancellation).ConfigureAwait(false))
        {
            var nodes = presence.Present.Where(node => node.ControlsJobs).Take(3).ToList();
            if (nodes.Count > 0 || Stopwatch.GetElapsedTime(start).TotalSeconds > 1) return nodes;
        }
    }

    /// <summary>
    /// Sends a query to one node. Returns that node's answer, or else a phrase such as "did not answer within 2 s",
    /// which the caller puts after the node's name.
    /// </summary>
    public static async Task<(TAnswer? Answer, string? Failure)> AskAsync<TQuestion, TAnswer>(
        Flood flood, NodeAdvertisement node, string query, TQuestion question, JsonTypeInfo<TQuestion> questionType,
        JsonTypeInfo<TAnswer> answerType, TimeSpan timeout, CancellationToken cancellation)
        where TAnswer : class
    {
        var body = JsonSerializer.SerializeToUtf8Bytes(question, questionType);
        var service = await flood.Services.QueriesAsync().ConfigureAwait(false);
        try
        {
            var (_, responses) = await service.QueryAsync(
                query, only: null, new(body, Type: null), timeout, cancellation,
                [new FloodNode(node.Address, node.Name)]).ConfigureAwait(false);
            return responses[0] switch
            {
                null => (null, $"did not answer within {timeout.TotalSeconds} s"),
                { Failure: { } failure } => (null, $"failed to answer ({failure})"),
                var response => (GroupMessageCodec.Parse(response.Body, answerType), null),
            };
        }
        catch (Exception e)
            when (e is InvalidDataException or (InvalidOperationException and not ObjectDisposedException))
        {
            return (null, $"failed to answer ({e.Message})");
        }
    }

    public static async Task<ResponderRegistry> RegisterAsync(Flood flood)
    {
        var responders = (await flood.Services.QueriesAsync().ConfigureAwait(false)).Responders;
        Register(
            responders, RetryingJobResponder.Query, RetryingJsonContext.Default.RetryingQuestion,
            RetryingJsonContext.Default.RetryingAnswer, question => RetryingJobResponder.AnswerAsync(flood, question));
        Register(
            responders, MembersQuery, JobJsonContext.Default.JobQuestion, JobJsonContext.Default.MemberJobReportArray,
            question => Task.FromResult(ReportsOf(flood, IdIn(question), question.Topic)));
        Register(
            responders, StatusQuery, JobJsonContext.Default.JobQuestion, JobJsonContext.Default.JobLookup,
            question => LookUpAsync(flood, question));
        Register(
            responders, TriggerArbiter.Query, JobJsonContext.Default.TriggerQuestion,
            JobJsonContext.Default.TriggerAnswer, question => TriggerArbiter.AnswerAsync(flood, question));
        Register(
            responders, JobGroupDeletion.Query, JobJsonContext.Default.DeletionQuestion,
            JobJsonContext.Default.DeletionAnswer, question => JobGroupDeletion.AnswerAsync(flood, question));
        (await flood.Services.PresenceAsync().ConfigureAwait(false)).Describe(own => own with { ControlsJobs = true });
        return responders;
    }

    private static void Register<TQuestion, TAnswer>(
        ResponderRegistry responders, string query, JsonTypeInfo<TQuestion> questionType,
        JsonTypeInfo<TAnswer> answerType, Func<TQuestion, Task<TAnswer>> answer) =>
        responders.RegisterBuiltIn(query, async request =>
        {
            var result = await answer(GroupMessageCodec.Parse(request.Body, questionType)).ConfigureAwait(false);
            return new(JsonSerializer.SerializeToUtf8Bytes(result, answerType), null);
        });

    /// <summary>
    /// Answers a <see cref="StatusQuery"/>. If the job's status exceeds the size limit that the asking node has given,
    /// the oldest failed attempts are left out of it.
    /// </summary>
    private static async Task<JobLookup> LookUpAsync(Flood flood, JobQuestion question)
    {
        var found = await JobStatusReader.ReadAsync(flood, IdIn(question), default, question.SkipsMembers)
            .ConfigureAwait(false);
        for (var count = JobHistory.MaxFailures; count > 0 && IsTooLarge();)
        {
            count /= 2;
            var groups = found.Status.Groups.Select(one => one with { Failures = [.. one.Failures.TakeLast(count)] });
            found = found with { Status = found.Status with { Groups = [.. groups] } };
        }
        return found;

        bool IsTooLarge() =>
            JsonSerializer.SerializeToUtf8Bytes(found, JobJsonContext.Default.JobLookup).Length > question.MaxBytes;
    }

    private static MessageId IdIn(JobQuestion question) =>
        MessageId.FromText(question.Id) ?? throw new InvalidDataException("the id is malformed");
}
