using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Queries;

namespace FloodActors;

/// <summary>Scatter-gather queries.</summary>
public static class FloodQueryExtensions
{
    /// <summary>Registers this node's responder for a scatter-gather query; see <c>AskAllAsync</c>.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="name">The name of the query.</param>
    /// <param name="answer">
    /// Computes the answer to a question. Up to <see cref="FloodSettings.MaxConcurrentQueries"/> calls overlap, and
    /// further questions wait for their turn. In an overload, the excess questions fail before their timeout.
    /// </param>
    /// <param name="question">The JSON contract of a question.</param>
    /// <param name="reply">The JSON contract of an answer.</param>
    /// <returns>
    /// The registration; dispose it to stop answering. The task completes when the connected peers know of the
    /// responder, or after <c>peer-timeout</c>. More distant nodes learn of it moments later.
    /// </returns>
    /// <exception cref="InvalidOperationException">The query already has a responder on this node.</exception>
    public static async Task<IAsyncDisposable> AnswerAsync<TQuestion, TAnswer>(
        this Flood flood, string name, Func<TQuestion, Task<TAnswer>> answer, JsonTypeInfo<TQuestion> question,
        JsonTypeInfo<TAnswer> reply) =>
        await RegisterResponderAsync(
            flood, name, answer, EmbeddedJsonValueCodec<TQuestion>.Of(question),
            EmbeddedJsonValueCodec<TAnswer>.Of(reply))
            .ConfigureAwait(false);

    /// <inheritdoc cref="AnswerAsync{TQuestion, TAnswer}(Flood, string, Func{TQuestion, Task{TAnswer}},
    /// JsonTypeInfo{TQuestion}, JsonTypeInfo{TAnswer})"/>
    [RequiresUnreferencedCode("Reflection of System.Text.Json. Give the JsonTypeInfo of a source-generated context.")]
    [RequiresDynamicCode("Reflection of System.Text.Json. Give the JsonTypeInfo of a source-generated context.")]
    public static Task<IAsyncDisposable> AnswerAsync<TQuestion, TAnswer>(
        this Flood flood, string name, Func<TQuestion, Task<TAnswer>> answer) =>
        RegisterResponderAsync(
            flood, name, answer, EmbeddedJsonValueCodec<TQuestion>.ByReflection(),
            EmbeddedJsonValueCodec<TAnswer>.ByReflection());

    /// <summary>
    /// Sends a query to every reachable node that has registered a responder with <c>AnswerAsync</c>, and collects the
    /// answers. That includes this node.
    /// <para>
    /// The question and each answer follow one path, and are retried until the timeout. They enter no log or store.
    /// If no responder is known, the call waits up to a second for one and then returns an empty result.
    /// </para>
    /// </summary>
    /// <param name="flood">The flood.</param>
    /// <param name="name">The name of the query.</param>
    /// <param name="question">The question.</param>
    /// <param name="within">The timeout, after which nodes without an answer are reported as silent.</param>
    /// <param name="questionType">The JSON contract of the question.</param>
    /// <param name="answerType">The JSON contract of an answer.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="InvalidOperationException">
    /// The question is larger than 32 KiB, or than 8 KiB on a path through a node without presence.
    /// </exception>
    public static async Task<FloodAnswers<TAnswer>> AskAllAsync<TQuestion, TAnswer>(
        this Flood flood, string name, TQuestion question, TimeSpan within, JsonTypeInfo<TQuestion> questionType,
        JsonTypeInfo<TAnswer> answerType, CancellationToken cancellation = default) =>
        await QueryAsync(
            flood, name, question, within, EmbeddedJsonValueCodec<TQuestion>.Of(questionType),
            EmbeddedJsonValueCodec<TAnswer>.Of(answerType), cancellation).ConfigureAwait(false);

    /// <inheritdoc cref="AskAllAsync{TQuestion, TAnswer}(Flood, string, TQuestion, TimeSpan, JsonTypeInfo{TQuestion},
    /// JsonTypeInfo{TAnswer}, CancellationToken)"/>
    [RequiresUnreferencedCode("Reflection of System.Text.Json. Give the JsonTypeInfo of a source-generated context.")]
    [RequiresDynamicCode("Reflection of System.Text.Json. Give the JsonTypeInfo of a source-generated context.")]
    public static Task<FloodAnswers<TAnswer>> AskAllAsync<TQuestion, TAnswer>(
        this Flood flood, string name, TQuestion question, TimeSpan within, CancellationToken cancellation = default) =>
        QueryAsync(
            flood, name, question, within, EmbeddedJsonValueCodec<TQuestion>.ByReflection(),
            EmbeddedJsonValueCodec<TAnswer>.ByReflection(), cancellation);

    /// <summary>
    /// Sends a query to one node, which answers with the responder that it has registered with <c>AnswerAsync</c>.
    /// </summary>
    /// <param name="flood">The flood.</param>
    /// <param name="node">The node, from <see cref="FloodPresenceExtensions.NodesAsync(Flood)"/> or an earlier
    /// query.</param>
    /// <param name="name">The name of the query.</param>
    /// <param name="question">The question.</param>
    /// <param name="timeout">How long to wait for the answer.</param>
    /// <param name="questionType">The JSON contract of the question.</param>
    /// <param name="answerType">The JSON contract of the answer.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="TimeoutException">No answer arrived in time. The responder may still have run.</exception>
    /// <exception cref="InvalidOperationException">
    /// The node is unreachable, has left or has no responder, the responder failed or is overloaded, or the question
    /// is too large.
    /// </exception>
    public static async Task<TAnswer> AskAsync<TQuestion, TAnswer>(
        this Flood flood, FloodNode node, string name, TQuestion question, TimeSpan timeout,
        JsonTypeInfo<TQuestion> questionType, JsonTypeInfo<TAnswer> answerType,
        CancellationToken cancellation = default) =>
        await QueryNodeAsync(
            flood, node, name, question, timeout, EmbeddedJsonValueCodec<TQuestion>.Of(questionType),
            EmbeddedJsonValueCodec<TAnswer>.Of(answerType), cancellation).ConfigureAwait(false);

    /// <inheritdoc cref="AskAsync{TQuestion, TAnswer}(Flood, FloodNode, string, TQuestion, TimeSpan,
    /// JsonTypeInfo{TQuestion}, JsonTypeInfo{TAnswer}, CancellationToken)"/>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public static Task<TAnswer> AskAsync<TQuestion, TAnswer>(
        this Flood flood, FloodNode node, string name, TQuestion question, TimeSpan timeout,
        CancellationToken cancellation = default) =>
        QueryNodeAsync(
            flood, node, name, question, timeout, EmbeddedJsonValueCodec<TQuestion>.ByReflection(),
            EmbeddedJsonValueCodec<TAnswer>.ByReflection(), cancellation);

    private static async Task<TAnswer> QueryNodeAsync<TQuestion, TAnswer>(
        Flood flood, FloodNode node, string name, TQuestion question, TimeSpan timeout,
        EmbeddedJsonValueCodec<TQuestion> questions, EmbeddedJsonValueCodec<TAnswer> answers,
        CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        ArgumentNullException.ThrowIfNull(flood);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        var body = questions.Encode(question, flood);
        var service = await flood.Services.QueriesAsync().ConfigureAwait(false);
        var (_, responses) =
            await service.QueryAsync(name, node.Address, body, timeout, cancellation).ConfigureAwait(false);
        string? failure = null;
        if (responses is [{ } response] && TryReadAnswer(response, answers, out var answer, out failure)) return answer;
        var (nodeName, query) = (UntrustedTextSanitizer.Escape(node.Name), UntrustedTextSanitizer.Escape(name));
        if (responses is [null])
            throw new TimeoutException($"The node {nodeName} did not answer '{query}' within {timeout}.");
        throw new InvalidOperationException(failure is not null
            ? $"The node {nodeName} failed to answer '{query}': {UntrustedTextSanitizer.EscapeMessage(failure)}"
            : $"The node {nodeName} is unreachable, or has not registered a responder for '{query}' with AnswerAsync.");
    }

    private static async Task<IAsyncDisposable> RegisterResponderAsync<TQuestion, TAnswer>(
        Flood flood, string name, Func<TQuestion, Task<TAnswer>> answer, EmbeddedJsonValueCodec<TQuestion> questions,
        EmbeddedJsonValueCodec<TAnswer> answers)
    {
        ArgumentNullException.ThrowIfNull(flood);
        ArgumentNullException.ThrowIfNull(answer);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        var service = await flood.Services.QueriesAsync().ConfigureAwait(false);
        return await service.Responders.RegisterAsync(
            name, async request => answers.Encode(
                await answer(questions.Decode(request.Body, request.Type, isQuestion: true)).ConfigureAwait(false),
                flood))
            .ConfigureAwait(false);
    }

    private static async Task<FloodAnswers<TAnswer>> QueryAsync<TQuestion, TAnswer>(
        Flood flood, string name, TQuestion question, TimeSpan within,
        EmbeddedJsonValueCodec<TQuestion> questions, EmbeddedJsonValueCodec<TAnswer> answers,
        CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(flood);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(within, TimeSpan.Zero);
        var body = questions.Encode(question, flood);
        var service = await flood.Services.QueriesAsync().ConfigureAwait(false);
        var (nodes, responses) = await service.QueryAsync(name, null, body, within, cancellation).ConfigureAwait(false);
        var answered = new Dictionary<FloodNode, TAnswer>();
        var failed = new Dictionary<FloodNode, string>();
        var silent = new List<FloodNode>();
        foreach (var (node, response) in nodes.Zip(responses))
        {
            if (response is null) silent.Add(node);
            else if (TryReadAnswer(response, answers, out var answer, out var failure)) answered.Add(node, answer);
            else failed.Add(node, failure);
        }
        return new FloodAnswers<TAnswer>(answered, failed, silent);
    }

    private static bool TryReadAnswer<TAnswer>(
        DirectMessage response, EmbeddedJsonValueCodec<TAnswer> answers, out TAnswer answer,
        [NotNullWhen(false)] out string? failure)
    {
        (answer, failure) = (default!, response.Failure);
        try
        {
            if (failure is null) answer = answers.Decode(response.Body, response.Type);
        }
        // Catch everything, because decoding runs the application's constructors and converters on another node's data.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            failure = $"The answer cannot be read as {typeof(TAnswer).Name}: {e.Message}";
        }
        return failure is null;
    }

    /// <summary>
    /// Registers a responder for <c>AskAllAsync</c>. If the call is cancelled, no responder stays registered.
    /// </summary>
    public static Task<IAsyncDisposable> AnswerAsync<TQuestion, TAnswer>(
        this Flood flood, string name, Func<TQuestion, Task<TAnswer>> answer, JsonTypeInfo<TQuestion> question,
        JsonTypeInfo<TAnswer> reply, CancellationToken cancellation) =>
        RegisterAsync(() => flood.AnswerAsync(name, answer, question, reply), cancellation);

    /// <summary>
    /// Registers a responder for <c>AskAllAsync</c>. If the call is cancelled, no responder stays registered.
    /// </summary>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public static Task<IAsyncDisposable> AnswerAsync<TQuestion, TAnswer>(
        this Flood flood, string name, Func<TQuestion, Task<TAnswer>> answer, CancellationToken cancellation) =>
        RegisterAsync(() => flood.AnswerAsync(name, answer), cancellation);

    private static async Task<IAsyncDisposable> RegisterAsync(
        Func<Task<IAsyncDisposable>> register, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var registration = await register().ConfigureAwait(false);
        if (!cancellation.IsCancellationRequested) return registration;
        await registration.DisposeAsync().ConfigureAwait(false);
        throw new OperationCanceledException(cancellation);
    }
}
