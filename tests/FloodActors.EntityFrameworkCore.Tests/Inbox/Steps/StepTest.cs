namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Runs instances whose handlers choose their own steps and databases.</summary>
public abstract class StepTest : InboxTest
{
    /// <summary>Selects one of the test's databases. Each setting is appended to the connection string.</summary>
    protected virtual DbContextOptionsBuilder Use(
        DbContextOptionsBuilder options, string database, string settings = "") => options.UseSqlite(
        $"Data Source={Folder}/{database}.db;Pooling=false;Default Timeout=120;{settings}",
        sqlite => sqlite.ExecutionStrategy(dependencies => new RetryingStrategy(dependencies)));

    protected sealed override DbContextOptionsBuilder Use(DbContextOptionsBuilder options) => Use(options, "work");

    protected WorkDb Open(string database) => new(Use(new DbContextOptionsBuilder(), database).Options);

    /// <summary>Starts an instance with an inbox, and the group <c>work</c> of <c>jobs</c>.</summary>
    protected Task<Service> StartStepsAsync(
        Func<Call, Task> handler, ConsumerOptions<string>? options = null,
        Action<IServiceCollection>? configure = null) =>
        Build(handler, services =>
        {
            services.AddFloodInbox().AddFloodConsumer<Worker, string>("jobs", "work", options ?? OneAttempt)
                .AddFloodSubscriber<Recorder<string>, string>("notes");
            configure?.Invoke(services);
        }).StartAsync();
}
