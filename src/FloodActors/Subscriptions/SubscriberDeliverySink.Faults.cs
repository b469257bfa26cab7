using Akka.Event;
using FloodActors.Topics;

namespace FloodActors.Subscriptions;

/// <content>Reports losses, the application's exceptions, and messages that are undecodable or passed over.</content>
internal abstract partial class SubscriberDeliverySink
{
    private const string Continues = "delivery continues";

    private readonly HandlerFailureLog _failures = new();
    private TypeWarningLog? _typeWarnings;
    private TypeDecision _decision;
    private FloodCounters _counters = null!;
    private bool _hasWarned;
    private bool _hasLoggedLoss;
    private ILoggingAdapter _log = NoLogger.Instance;

    /// <summary>The decision for the type of the message that is being delivered.</summary>
    public ref readonly TypeDecision Decision => ref _decision;

    private void OnLoss(in SubscriberDeliveryItem notice, FloodEvent loss)
    {
        if (notice.PredatesStart && (Description.IsLive || Filter?.Options.Start == StartPosition.Live)) return;
        if (!Description.LogsLoss) OnEvent(loss);
        if (notice.IsUncertain) return;
        if (Description.LogsLoss) LogLoss(loss);
        else Filter?.LogUnobservedLoss(loss);
    }

    protected void LogLoss(FloodEvent loss)
    {
        if (_hasLoggedLoss) return;
        _hasLoggedLoss = true;
        _log.Warning(
            "The subscription to '{Topic}' may have missed messages: {Loss}. Further losses are not logged; pass a "
                + "callback for events to handle them",
            Topic ?? "all topics", loss);
    }

    /// <summary>Counts and logs an exception that application code threw for the current message or event.</summary>
    /// <param name="e">The exception.</param>
    /// <param name="consequence">A clause that describes what happens next.</param>
    protected void OnFailure(Exception e, string consequence = Continues) => OnFailure(e, consequence, _current);

    /// <summary>Counts and logs an exception that application code threw for a given message.</summary>
    protected void OnFailure(Exception e, string consequence, FloodMessage? message)
    {
        if (IsClosed) MarkInterrupted();
        _counters.CountCallbackFailure();
        CountFailure(message);
        _failures.Write(_log, e, this, message, consequence);
    }

    /// <summary>True if <see cref="Decision"/> is a reader's decision for a message.</summary>
    public bool HasDecided(IMessageTypeFilter reader, FloodMessage message) =>
        ReferenceEquals(message, _current) && reader == TypeFilter;

    /// <summary>Sets <see cref="Decision"/>. Returns true, and counts the message, if it has another type.</summary>
    protected bool PassesOver(IMessageTypeFilter? reader, FloodMessage message)
    {
        if (reader is null) return false;
        _decision = reader.Decide(message);
        if (_decision.Warning != TypeWarning.None) WarnOfDecision(reader, message);
        if (!_decision.PassesOver) return false;
        _passedOver++;
        _countsAsHandled = false;
        return true;
    }

    private void WarnOfDecision(IMessageTypeFilter reader, FloodMessage message)
    {
        var warnings = _typeWarnings ??= new();
        if (warnings.TryClaim(_decision)) warnings.Write(_log, _decision, message, HandlerName(), reader.Type);
        else if (_decision.MayLoseMessage && warnings.TryClaimGuess(message.Topic))
            TypeWarningLog.WriteGuess(_log, _decision, message.Topic, HandlerName(), reader.Family!);

        string HandlerName() => Name is null ? DisplayName : $"{DisplayName} of the durable subscription '{Name}'";
    }

    /// <summary>Counts an undecodable message and notifies the subscriber.</summary>
    protected void ReportUndecodable(FloodMessage message, string reason)
    {
        _counters.CountUndecodable();
        CountFailure(message);
        // Log the undecodable message only for a non-durable subscription, because the node already logs it for a
        // durable one.
        if (!_hasWarned && Name is null)
        {
            _hasWarned = true;
            _log.Warning(
                "The subscriber {Handler} cannot decode a message of the topic '{Topic}': {Reason} Further "
                    + "occurrences are counted and reported to the subscriber, and not logged",
                DisplayName, message.Topic ?? "none", reason);
        }
        OnEvent(new MessageUndecodable(message, reason));
    }
}
