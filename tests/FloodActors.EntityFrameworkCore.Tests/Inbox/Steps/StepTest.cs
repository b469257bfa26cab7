namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Runs instances whose handlers call <see cref="IFloodInbox"/>.</summary>
public abstract class StepTest : InboxTest
{
    /// <summary>Selects one of the test's databases. Each setting is appended to the connection string.</summary>
    protected virtual DbContextOptionsBuilder Use(
        DbContextOptionsBuilder options, string database, string settings = "") => options.UseSqlite(
        $"Data Source={Folder}/{database}.db;Pooling=false;Default Timeout=120;{settings}",
        sqlite => sqlite.ExecutionStrategy(dependencies => new RetryingStrategy(dependencies)));

    protected sealed override DbContextOptionsBuilder Use(DbContextOptionsBuilder options) => Use(options, "work");

    protected WorkDb Open(string database) => new(Use(new DbContextOptionsBuilder(), database).Options);

    /// <summary>Starts an instance with the plain inbox, and the group <c>work</c> of <c>jobs</c>.</summary>
    protected Task<Service> StartStepsAsync(
        Func<Call, Task> handler, ConsumerOptions<string>? options = null,
        Action<IServiceCollection>? configure = null) =>
        Build(handler, services =>
        {
            services.AddFloodInbox().AddFloodConsumer<Worker, string>("jobs", "work", options ?? OneAttempt)
                .AddFloodSubscriber<Recorder<string>, string>("notes");
            configure?.Invoke(services);
        }).StartAsync();

    /// <summary>Starts an instance that runs the work once: as a wrapped handler, or as a step.</summary>
    protected Task<Service> StartEitherAsync(
        bool isWrapped, Func<Call, Task> work, ConsumerOptions<string>? options = null,
        Action<IServiceCollection>? configure = null) =>
        Build(isWrapped ? work : call => call.OnceAsync(() => work(call)), services =>
        {
            (isWrapped ? services.AddFloodInbox<WorkDb>() : services.AddFloodInbox())
                .AddFloodConsumer<Worker, string>("jobs", "work", options ?? OneAttempt);
            configure?.Invoke(services);
        }).StartAsync();
}

internal static class StepCalls
{
    extension(Call call)
    {
        public IFloodInbox Inbox => call.Scope.GetRequiredService<IFloodInbox>();

        public Task<bool> OnceAsync(Func<Task> work) => call.Inbox.RunOnceAsync(call.Db, work);

        /// <summary>Saves an effect with the step's name, in that step.</summary>
        public Task<bool> StepAsync(string step) => call.Inbox.RunOnceAsync(call.Db, step, () => call.SaveAsync(step));
    }
}
