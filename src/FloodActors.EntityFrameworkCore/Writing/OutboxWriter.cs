using System.Diagnostics.CodeAnalysis;
using FloodActors.Hosting.Jobs;
using FloodActors.Jobs;
using FloodActors.Keys;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Implements the outbox's calls, which publish or schedule a message, enqueue a job, or cancel a scheduled message.
/// Each call adds a row for the outbox table to a <typeparamref name="TContext"/>.
/// </summary>
internal abstract class OutboxWriter<TContext>(IServiceProvider scope, OutboxService<TContext> service)
    : IFloodOutbox, IFloodJobOutbox
    where TContext : DbContext
{
    protected IServiceProvider Scope => scope;

    protected OutboxService<TContext> Service => service;

    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public async Task<MessageId> PublishAsync<T>(
        string topic, T value, PublishOptions? options = null, CancellationToken cancellation = default)
    {
        var (rows, append) = await PrepareAsync(topic, value, options, cancellation).ConfigureAwait(false);
        return AddMessage(rows, topic, append);
    }

    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public async Task<string> ScheduleAsync<T>(
        string topic, T value, DateTimeOffset dueAt, ScheduleOptions? options = null,
        CancellationToken cancellation = default)
    {
        var publish = new PublishOptions { Headers = options?.Headers, Durability = options?.Durability };
        var (rows, append) = await PrepareAsync(topic, value, publish, cancellation).ConfigureAwait(false);
        var (id, change) = await service.Flood.Services.Schedule.IssueAsync(topic, append, dueAt, options?.Id)
            .WaitAsync(cancellation).ConfigureAwait(false);
        rows.Add(new OutboxCall(CreateRow(topic, change), nameof(ScheduleAsync), options?.Id, append.Request));
        return id;
    }

    public async Task CancelScheduledAsync(string topic, string id, CancellationToken cancellation = default)
    {
        cancellation.ThrowIfCancellationRequested();
        var rows = GetRows();
        var (change, _) =
            await service.Flood.Services.Schedule.IssueCancellationAsync(topic, id)
                .WaitAsync(cancellation).ConfigureAwait(false);
        rows.Add(new OutboxCall(CreateRow(topic, change), nameof(CancelScheduledAsync), id, default));
    }

    public async Task<MessageId> EnqueueAsync<TJob>(TJob job, CancellationToken cancellation = default)
    {
        var (rows, topic, append) = await PrepareJobAsync(job, cancellation).ConfigureAwait(false);
        return AddMessage(rows, topic, append);
    }

    public async Task<MessageId> ScheduleAsync<TJob>(
        TJob job, DateTimeOffset dueAt, CancellationToken cancellation = default)
    {
        var (rows, topic, append) = await PrepareJobAsync(job, cancellation).ConfigureAwait(false);
        var (id, change) = await service.Flood.Services.Schedule.IssueJobAsync(topic, append, dueAt)
            .WaitAsync(cancellation).ConfigureAwait(false);
        rows.Add(new OutboxCall(CreateRow(topic, change), nameof(ScheduleAsync), ScheduleId: null, append.Request));
        return id;
    }

    protected abstract UnsavedRowTracker GetRows();

    protected UnsavedRowTracker TrackerOf(TContext context)
    {
        service.Usage.CheckBeforePublish(context);
        return UnsavedRowTracker.Of(context, service.Waker, service.Usage);
    }

    private MessageId AddMessage(UnsavedRowTracker rows, string topic, in PreparedAppend append)
    {
        var message = service.Flood.Services.Deferred.Defer(topic, append);
        var row = CreateRow(topic, message.Kind, [.. message.Header!], message.Body.ToArray());
        rows.Add(new OutboxCall(row, nameof(PublishAsync), ScheduleId: null, message with { Body = row.Body }));
        return message.ContentId;
    }

    private FloodOutboxMessage CreateRow(string topic, ScheduleChange change) =>
        CreateRow(topic, PayloadKind.Bytes, change.Header, change.EncodeAuthorAndBody());

    private FloodOutboxMessage CreateRow(string topic, PayloadKind kind, byte[] header, byte[] body) => new()
    {
        Topic = topic, CreatedAtUnixMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), Kind = kind, Body = body,
        Header = service.Writer is { } writer ? MessageHeader.WithOutboxWriter(header, writer.Incarnation) : header,
    };

    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    private async ValueTask<(UnsavedRowTracker Rows, PreparedAppend Append)> PrepareAsync<T>(
        string topic, T value, PublishOptions? options, CancellationToken cancellation)
    {
        if (options?.Durability is not null)
            throw new ArgumentException(
                "An outbox keeps each row until its message is durable. Remove the Durability.", nameof(options));
        var rows = GetRows();
        options = await service.Filters.RunAsync(scope, topic, value, options, cancellation).ConfigureAwait(false);
        return (rows, service.Flood.Topic<T>(topic).PreparePublish(value, options, cancellation));
    }

    private async ValueTask<(UnsavedRowTracker Rows, string Topic, PreparedAppend Append)> PrepareJobAsync<TJob>(
        TJob job, CancellationToken cancellation)
    {
        var registration = scope.GetRequiredService<JobCatalog>().Find(job, service.Flood);
        var rows = GetRows();
        var append = await registration.EncodeAsync(scope, service.Flood, job!, cancellation).ConfigureAwait(false);
        return (rows, registration.Topic, append);
    }
}
