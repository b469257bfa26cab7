using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Jobs;
using FloodActors.Together.Groups;
using FloodActors.Together.Presence;
using FloodActors.Together.Recurring;
using FloodActors.Together.ScatterGather;
using FloodActors.Wire;

namespace FloodActors.Together.Jobs;

/// <summary>Answers the built-in queries about jobs, and sends them to other nodes.</summary>
internal static class JobResponders
{
    /// <summary>The query for the <see cref="MemberJobReport"/> of each group member on a node.</summary>
    public const string MembersQuery = "$flood.job-members";

    /// <summary>
    /// The query with which a node without a store asks another node for a job's whole <see cref="JobLookup"/>.
    /// </summary>
    public const string StatusQuery = "$flood.job-status";

    /// <summary>The bytes of an answer's size limit that are reserved for the envelope around its body.</summary>
    private const int EnvelopeBytes = 2 << 10;

    private static readonly PerFloodServiceCache<ResponderRegistry> Started = new(StartAsync);

    /// <summary>
    /// Registers the responders for other nodes' queries about jobs, in the background. The method does nothing if this
    /// node has no store.
    /// </summary>
    public static void Start(Flood flood)
    {
        if (flood.Settings.StorePath.Length > 0)
            BackgroundWork.Start(flood, "answer questions about jobs", () => Started.GetAsync(flood));
    }

    /// <summary>Returns the reports of this node's members. See <see cref="JobQuestion"/>.</summary>
    public static MemberJobReport[] ReportsOf(Flood flood, MessageId id, string? topic) =>
    [
        .. GroupRegistry.Of(flood).Where(member => member.Definition.Topic is { } own && own == (topic ?? own))
            .Select(member => member.DescribeJob(id)).OfType<MemberJobReport>()
            .Where(report => topic is not null || report.State is not (JobState.Unknown or JobState.Finished)),
    ];

    /// <summary>Returns the size limit of a node's answer, which depends on the path to that node.</summary>
    public static int MaxAnswerBytes(PresenceService presence, NodeAdvertisement node)
    {
        var hasPath = node.Address == presence.Address || presence.PathTo(node.Address, out _) is not null;
        return (hasPath ? AddressedRecord.MaxBodyBytes : FallbackMessageSender.MaxRelayedBytes) - EnvelopeBytes;
    }

    /// <summary>Asks one node. Returns its answer, or a phrase that says why there is none.</summary>
    public static async Task<(TAnswer? Answer, string? Failure)> AskAsync<TQuestion, TAnswer>(
        Flood flood, NodeAdvertisement node, string query, TQuestion question, JsonTypeInfo<TQuestion> questionType,
        JsonTypeInfo<TAnswer> answerType, TimeSpan timeout, CancellationToken cancellation)
        where TAnswer : class
    {
        var body = JsonSerializer.SerializeToUtf8Bytes(question, questionType);
        var service = await ScatterGatherService.OfAsync(flood).ConfigureAwait(false);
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

    private static async Task<ResponderRegistry> StartAsync(Flood flood)
    {
        var responders = (await ScatterGatherService.OfAsync(flood).ConfigureAwait(false)).Responders;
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
        (await PresenceService.OfAsync(flood).ConfigureAwait(false)).Describe(own => own with { ControlsJobs = true });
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

    /// <summary>Returns a status with as many of the latest failures as fit into the answer.</summary>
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
