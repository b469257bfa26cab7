using System.Text.Json;
using Akka.Actor;
using Akka.Routing;

namespace FloodActors.Deployments;

/// <summary>Supplies the arguments of a <see cref="ReceivingForm"/>, and reports what it receives.</summary>
internal sealed class Receiver(Subscriber subscriber)
{
    private Func<Task> _stop = () => Task.CompletedTask;
    private volatile bool _isStopping, _hasExited;

    public Subscriber Subscriber => subscriber;

    public string Name => subscriber.Name;

    public string Pattern => $"{Name}.*";

    /// <summary>Whether a call waits while the <see cref="JobGate"/> is closed, until the host stops.</summary>
    public bool IsGated { get; init; }

    public Flood Flood { get; private set; } = null!;

    public ActorSystem System { get; set; } = null!;

    public FloodTopic<OrderBody> Topic => Flood.Topic<OrderBody>(subscriber.Topic);

    public SubscriptionOptions Options => new()
    {
        DurableName = subscriber.Form.Consumption == Consumption.Durable ? Name : null, OnMessagesLost = OnEvent,
    };

    public FloodCallbacks Callbacks => new() { OnEventAsync = OnAny };

    public IActorRef Actor() => System.ActorOf(Props.Create<OrderActor>(this, false), Name);

    public IActorRef Replier() => System.ActorOf(Props.Create<OrderActor>(this, true), Name);

    public IActorRef Pool() => System.ActorOf(
        new ConsistentHashingPool(3, delivery => (delivery as TopicMessage<OrderBody>)?.Value.Publisher ?? "")
            .Props(Props.Create<OrderActor>(this, false)),
        Name);

    public IActorRef PersistentActor() => PersistentOrderActor.Start(System, this);

    public async Task SubscribeAsync(Flood flood, ActorSystem system)
    {
        (Flood, System) = (flood, system);
        await ((Called)subscriber.Form).Subscribe(this);
        Report.Subscribed(Name);
    }

    /// <summary>Keeps a subscription for <see cref="StopAsync"/>.</summary>
    public async Task Keep<T>(Task<T> subscribing) where T : IAsyncDisposable
    {
        var subscription = await subscribing;
        _stop = () => subscription.DisposeAsync().AsTask();
    }

    /// <summary>Runs an <c>await foreach</c> loop until <see cref="StopAsync"/> cancels it.</summary>
    public Task Loop<T>(IAsyncEnumerable<T> items, Func<T, Task> handle)
    {
        var stopping = new CancellationTokenSource();
        var loop = RunAsync();
        _stop = () => Task.WhenAll(stopping.CancelAsync(), loop);
        return Task.CompletedTask;

        async Task RunAsync()
        {
            try
            {
                await foreach (var item in items.WithCancellation(stopping.Token)) await handle(item);
            }
            catch (Exception e)
            {
                if (e is not OperationCanceledException || !stopping.IsCancellationRequested)
                    Report.Violation($"The loop of {Name} failed: {e.Message}");
            }
        }
    }

    public void NotifyStopping() => _isStopping = true;

    public void NotifyExited() => _hasExited = true;

    public Task StopAsync() => _stop();

    public Task OnContext(MessageContext<OrderBody> context) => HandleAsync(context.Value, context.Message);

    public Task OnTopicMessage(TopicMessage<OrderBody> message) => HandleAsync(message.Value, message.Message);

    public Task OnJson(string json) => OnJson(json, []);

    /// <summary>Handles a value from a gateway. A stream also carries the values of other flows.</summary>
    public Task OnJson(string json, Dictionary<string, string> headers) =>
        Decode(json) is { } body ? HandleAsync(body, headers, isLate: false) : Task.CompletedTask;

    public void HandleJson(string json)
    {
        if (Decode(json) is { } body && !_hasExited)
            Report.Handled(Name, body, new Dictionary<string, string>(), false);
    }

    public void OnEvent(FloodEvent notice)
    {
        if (_hasExited) return;
        if (notice is MessagesMissed or SubscriberLagged) Report.Notice(Name, notice);
        if (notice is MessageUndecodable) Report.Violation($"{Name} received {notice}.");
    }

    /// <summary>Handles anything that a subscription can deliver.</summary>
    public Task OnAny(object delivery)
    {
        if (delivery is FloodEvent notice) OnEvent(notice);
        return delivery switch
        {
            MessageContext<OrderBody> context => OnContext(context),
            TopicMessage<OrderBody> message => OnTopicMessage(message),
            MessageReceived one => OnAny(one.Message),
            MessageAppended one => OnAny(one.Message),
            FloodMessage message when Decode(message) is { } body => HandleAsync(body, message),
            string json => OnJson(json),
            _ => Task.CompletedTask,
        };
    }

    private OrderBody? Decode(FloodMessage message)
    {
        if (message.Topic is { } topic && topic != subscriber.Topic) return null;
        var body = JsonSerializer.Deserialize(message.Body.Span, OrderBody.Json);
        return body?.Topic == subscriber.Topic ? body : null;
    }

    private OrderBody? Decode(string json) =>
        json.StartsWith('{') && JsonSerializer.Deserialize(json, OrderBody.Json) is { } body
        && body.Topic == subscriber.Topic ? body : null;

    private Task HandleAsync(OrderBody body, FloodMessage message) =>
        HandleAsync(body, message.Headers, message.IsLate);

    private async Task HandleAsync(OrderBody body, IReadOnlyDictionary<string, string> headers, bool isLate)
    {
        while (IsGated && !_isStopping && JobGate.IsClosed) await Task.Delay(100);
        // Some calls are slow, so that a stop often finds a call in flight and a backlog.
        await Task.Delay(Math.Max(body.Number % 21 == 0 ? 20 : 0, _isStopping ? subscriber.StoppingDelayMs : 0));
        if (!_hasExited) Report.Handled(Name, body, headers, isLate);
    }
}
