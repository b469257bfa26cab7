using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the clock, the filters and the telemetry around the handler calls of an isolated host.</summary>
public sealed class HostedJobTests
{
    private readonly string _topic = $"jobs-{Guid.NewGuid():N}";
    private readonly FakeTimeProvider _clock = new();
    private readonly ConcurrentQueue<Reminder> _sent = new();

    [Theory, InlineData(true), InlineData(false)]
    public async Task Postponed_job_runs_when_the_containers_clock_is_advanced(bool isGroup)
    {
        using var host = await StartAsync(services => AddSender(services, isGroup));
        await PublishAsync(host, TimeSpan.FromDays(90));
        await host.Services.WhenFloodIdleAsync();
        Assert.Empty(_sent);

        _clock.Advance(TimeSpan.FromDays(90));

        await host.Services.WhenFloodIdleAsync();
        Assert.Single(_sent);
    }

    [Fact]
    public async Task Paused_group_is_idle_and_has_a_metric_until_it_is_resumed()
    {
        using var host = await StartAsync(services => AddSender(services, isGroup: true));
        var (flood, pausedSeconds) = (host.Services.GetRequiredService<Flood>(), -1L);
        using var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "flood.group.paused") meters.EnableMeasurementEvents(instrument);
        };
        meters.SetMeasurementEventCallback<long>((_, value, tags, _) =>
        {
            if (tags.ToArray().Any(tag => Equals(tag.Value, _topic))) pausedSeconds = value;
        });
        meters.Start();

        await flood.PauseGroupAsync("send");
        await Eventually.Holds(
            () => flood.GetLocalGroups().Any(group => group.Members is [{ Partitions: 256 }]), "the member could work");
        await PublishAsync(host);
        await host.Services.WhenFloodIdleAsync();
        meters.RecordObservableInstruments();
        Assert.Equal((0, true), (_sent.Count, pausedSeconds > 0));

        await flood.ResumeGroupAsync("send");
        await host.Services.WhenFloodIdleAsync();
        meters.RecordObservableInstruments();
        Assert.Equal((1, 0), (_sent.Count, pausedSeconds));
    }

    [Fact]
    public async Task Requested_delay_also_ends_in_real_time_while_the_containers_clock_stands_still()
    {
        using var host = await StartAsync(_ => { });
        var (topic, retries) = (host.Services.GetRequiredService<Flood>().Topic<Reminder>(_topic), 0);
        await using var consumer = await topic.ConsumeAsync("group", RetryOnce);
        await using var durable = await topic.SubscribeAsync(RetryOnce, new SubscriptionOptions { DurableName = "d" });
        await PublishAsync(host);

        await host.Services.WhenFloodIdleAsync();
        Assert.Equal(2, retries);

        Task RetryOnce(MessageContext<Reminder> job) => job.Attempt == 1
            ? throw new RetryAfterException(TimeSpan.FromMilliseconds(50))
            : Task.FromResult(Interlocked.Increment(ref retries));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Span_of_a_failed_call_has_the_error_type(bool isGroup)
    {
        var spans = new ConcurrentQueue<Activity>();
        using var listener = Listen(onStarted: null, spans.Enqueue);
        using var host = await StartAsync(services => AddSender(services, isGroup));
        await PublishAsync(host, isValid: false);
        await Eventually.Holds(() => spans.Count == 1, "the call has failed");
        await PublishAsync(host, TimeSpan.FromDays(1));
        await Eventually.Holds(() => spans.Count == 2, "the second job is postponed");

        Assert.Equal([typeof(DeadLetterException).FullName, null], spans.Select(one => one.GetTagItem("error.type")));
    }

    [Fact]
    public async Task Filter_is_told_the_group_and_the_handler()
    {
        var inbox = new InboxFilter();
        using var host = await StartAsync(services => services.AddSingleton<IFloodHandlerFilter>(inbox)
            .AddFloodConsumer<Sender, Reminder>(_topic, "mail").AddFloodConsumer<Sender, Reminder>(_topic, "sms")
            .AddFloodSubscriber<Sender, Reminder>(_topic));
        for (var i = 0; i < 100; i++) await PublishAsync(host);

        await host.Services.WhenFloodIdleAsync();
        Assert.Equal(300, _sent.Count);
        Assert.Equal([null, "mail", "sms"], inbox.Seen.Keys.Select(key => key.Group).Distinct().Order());
        Assert.All(inbox.Seen.Keys, key => Assert.Equal(typeof(Sender), key.Handler));
    }

    [Theory, InlineData("started"), InlineData("stopped"), InlineData("measured")]
    public async Task Throwing_listener_does_not_affect_a_group_member(string throwsWhen)
    {
        using var spans = Listen(_ => ThrowIf("started"), _ => ThrowIf("stopped"));
        using var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "flood.group.call.duration") meters.EnableMeasurementEvents(instrument);
        };
        meters.SetMeasurementEventCallback<double>((_, _, tags, _) =>
        {
            if (tags.ToArray().Any(tag => Equals(tag.Value, _topic))) ThrowIf("measured");
        });
        meters.Start();
        using var host = await StartAsync(services => AddSender(services, isGroup: true));
        for (var i = 0; i < 50; i++) await PublishAsync(host);

        await host.Services.WhenFloodIdleAsync();
        Assert.Equal(50, _sent.Count);

        void ThrowIf(string moment)
        {
            if (moment == throwsWhen) throw new InvalidOperationException("The exporter is broken.");
        }
    }

    private ActivityListener Listen(Action<Activity>? onStarted, Action<Activity> onStopped)
    {
        var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "FloodActors",
            Sample = (ref options) => options.Tags?.Any(tag => Equals(tag.Value, _topic)) == true
                ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStarted = span => (IsOwnCall(span) ? onStarted : null)?.Invoke(span),
            ActivityStopped = span => (IsOwnCall(span) ? onStopped : null)?.Invoke(span),
        };
        ActivitySource.AddActivityListener(listener);
        return listener;

        bool IsOwnCall(Activity span) =>
            span.OperationName == "flood process" && Equals(span.GetTagItem("flood.topic"), _topic);
    }

    private IServiceCollection AddSender(IServiceCollection services, bool isGroup) => isGroup
        ? services.AddFloodConsumer<Sender, Reminder>(_topic, "send")
        : services.AddFloodSubscriber<Sender, Reminder>(_topic, new SubscriptionOptions { DurableName = "send" });

    private async Task PublishAsync(IHost host, TimeSpan dueIn = default, bool isValid = true) =>
        await host.Services.GetRequiredService<Flood>().Topic<Reminder>(_topic)
            .PublishAsync(new Reminder(_clock.GetUtcNow() + dueIn, isValid));

    private async Task<IHost> StartAsync(Action<IServiceCollection> configure)
    {
        var builder = TestHostBuilder.Create();
        builder.Configuration.AddInMemoryCollection([new("Flood:Isolated", "true"), new("Flood:Store:Path", "x.db")]);
        builder.Services.AddSingleton<TimeProvider>(_clock).AddSingleton(_sent)
            .AddFloodNode(builder.Configuration.GetSection("Flood"));
        configure(builder.Services);
        return await builder.BuildAndStartAsync();
    }

    private sealed record Reminder(DateTimeOffset Due, bool IsValid);

    private sealed class Sender(TimeProvider clock, ConcurrentQueue<Reminder> sent) : IFloodHandler<Reminder>
    {
        public Task HandleAsync(MessageContext<Reminder> context)
        {
            if (!context.Value.IsValid) throw new DeadLetterException("The reminder is invalid.");
            var wait = context.Value.Due - clock.GetUtcNow();
            if (wait > TimeSpan.Zero) throw new RetryAfterException(wait) { CountsAsAttempt = false };
            sent.Enqueue(context.Value);
            return Task.CompletedTask;
        }
    }

    private sealed class InboxFilter : IFloodHandlerFilter
    {
        public ConcurrentDictionary<(MessageId Id, string? Group, Type? Handler), bool> Seen { get; } = new();

        public Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler) =>
            Seen.TryAdd((context.Message.Id, context.Group, context.HandlerType), true)
                ? handler() : Task.CompletedTask;
    }
}
