using System.Data;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Makes a handler's database work take effect once for each message. Register this scoped service with
/// <c>services.AddFloodInbox()</c>, and inject it into the handler class of a consumer group, a recurring job or a
/// durable subscription.
/// </summary>
/// <example><code>
/// await inbox.RunOnceAsync(db, async () =>
/// {
///     db.Invoices.Add(new Invoice(context.Value.Id));
///     await db.SaveChangesAsync();
/// });
/// </code></example>
public interface IFloodInbox
{
    /// <summary>
    /// Runs the work and inserts a receipt in one transaction. The receipt is a row which records that the work for the
    /// current message is done. If the context's database already has that receipt, the work is skipped.
    /// </summary>
    /// <remarks>
    /// The work must save its changes. If it throws, or if the handler is cancelled before the commit, the transaction
    /// is rolled back, and entities that may hold its changes are detached. A handler may catch an exception from its
    /// own work and carry on. But if this method throws because the call is invalid or postponed, the message is
    /// retried even if the handler catches that exception. The message is also retried if the handler returns after its
    /// cancellation token has fired, unless the reason is a request to cancel that job.
    /// </remarks>
    /// <param name="context">Any context whose model has the inbox's table. It must have no transaction.</param>
    /// <param name="work">The work, which must write only through the context.</param>
    /// <param name="isolationLevel">The isolation level of the transaction.</param>
    /// <returns>True if the work has run and is committed; false if an earlier attempt had committed it.</returns>
    /// <exception cref="InvalidOperationException">
    /// The context has unsaved changes before or after the work, the call is nested or outside a handler, or the
    /// handler has already run this step in the same table.
    /// </exception>
    /// <exception cref="RetryAfterException">
    /// Another open transaction has inserted the same receipt, so the message is tried again later.
    /// </exception>
    Task<bool> RunOnceAsync(
        DbContext context, Func<Task> work, IsolationLevel isolationLevel = IsolationLevel.ReadCommitted);

    /// <summary>
    /// Like the overload without a step name, but for a handler that splits its work for one message into several named
    /// steps. Each step has its own transaction and receipt, so a retry of the message skips the committed steps.
    /// </summary>
    /// <param name="context">Any context whose model has the inbox's table. It must have no transaction.</param>
    /// <param name="step">
    /// A name that is unique among the message's steps, and equal in every attempt, such as <c>customer-17</c>.
    /// </param>
    /// <param name="work">The work, which must write only through the context.</param>
    /// <param name="isolationLevel">The isolation level of the transaction.</param>
    /// <inheritdoc cref="RunOnceAsync(DbContext, Func{Task}, IsolationLevel)"/>
    Task<bool> RunOnceAsync(
        DbContext context, string step, Func<Task> work, IsolationLevel isolationLevel = IsolationLevel.ReadCommitted);
}
