using System.Diagnostics.Metrics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <summary>
/// Runs instances of a service that share a database. The instances have no links, like the sides of a network
/// partition, so each one handles a message that it is given.
/// </summary>
public abstract class InboxTest : InFolder, IAsyncLifetime
{
    protected static readonly ConsumerOptions<string> OneAttempt = new() { MaxAttempts = 1, PauseAfterFailures = null };

    /// <summary>Lets a step, and the clean-up after it, wait for as long as the test does.</summary>
    protected static readonly FloodInboxOptions Patient = new() { LockTimeout = Eventually.DefaultTimeout };

    private readonly List<Service> _services = [];

    public virtual async Task InitializeAsync()
    {
        await using var db = Open();
        await db.Database.EnsureCreatedAsync();
    }

    public async Task DisposeAsync() => await Task.WhenAll(_services.Select(one => one.DisposeAsync().AsTask()));

    protected static TaskCompletionSource Signal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Returns a handler that passes all of its work to one call of <c>RunOnceAsync</c>.</summary>
    protected static Func<Call, Task> Once(Func<Call, Task> work) => call => call.OnceAsync(() => work(call));

    protected static void AssertContains(string part, string? text) =>
        Assert.Contains(part, text, StringComparison.Ordinal);

    /// <summary>Selects the database, with a retrying execution strategy.</summary>
    protected virtual DbContextOptionsBuilder Use(DbContextOptionsBuilder options) => options.UseSqlite(
        $"Data Source={Folder}/work.db;Pooling=false;Default Timeout=120",
        sqlite => sqlite.ExecutionStrategy(dependencies => new RetryingStrategy(dependencies)));

    protected WorkDb Open() => new(Use(new DbContextOptionsBuilder()).Options);

    protected async Task<List<FloodInboxReceipt>> ReceiptsAsync()
    {
        await using var db = Open();
        return await db.Receipts.ToListAsync();
    }

    /// <summary>Asserts the committed effects, in any order, and the number of receipts.</summary>
    protected async Task ExpectAsync(int receipts, params string[] effects)
    {
        await using var db = Open();
        Assert.Equal(effects.Order(), (await db.Effects.Select(effect => effect.Text).ToListAsync()).Order());
        Assert.Equal(receipts, await db.Receipts.CountAsync());
    }

    /// <summary>
    /// Starts an instance with an inbox, an outbox, and the group <c>work</c> of <c>jobs</c>, whose handler runs the
    /// work <see cref="Once"/>.
    /// </summary>
    protected Task<Service> StartAsync(
        Func<Call, Task> work, ConsumerOptions<string>? options = null, FloodInboxOptions? inbox = null) =>
        Build(Once(work), services => services.AddFloodInbox(inbox).AddFloodOutbox<WorkDb>()
            .AddFloodSubscriber<Recorder<string>, string>("notes")
            .AddFloodConsumer<Worker, string>("jobs", "work", options ?? OneAttempt)).StartAsync();

    /// <summary>Builds an instance without an inbox or a handler. A setting has the form <c>Key=Value</c>.</summary>
    protected Service Build(Func<Call, Task> work, Action<IServiceCollection> configure, params string[] settings)
    {
        var (log, transactions) = (new LogCollector { MinLevel = LogLevel.Warning }, new TransactionFaults());
        var builder = TestHostBuilder.Create(log);
        builder.ConfigureContainer(new DefaultServiceProviderFactory(
            new ServiceProviderOptions { ValidateScopes = true, ValidateOnBuild = true }));
        builder.Services.AddFloodNode(new ConfigurationBuilder().AddCommandLine(
            ["Isolated=true", "Store:Path=replaced.db", $"NodeName=n{Guid.NewGuid():N}", .. settings]).Build());
        builder.Services.AddSingleton(work).AddSingleton(transactions).AddSingleton<Recorder<string>>()
            .AddSingleton<FailureRecorder>()
            .AddSingleton<IFloodHandlerFilter>(root => root.GetRequiredService<FailureRecorder>());
        configure(builder.Services);
        if (builder.Services.All(service => service.ServiceType != typeof(WorkDb)))
            builder.Services.AddDbContextFactory<WorkDb>(options => Use(options).AddInterceptors(transactions));
        _services.Add(new Service(builder.Build(), log));
        return _services[^1];
    }

    protected sealed class Service(IHost host, LogCollector log) : IAsyncDisposable
    {
        private bool _isRunning;

        public IServiceProvider Services => host.Services;

        public LogCollector Log => log;

        public IEnumerable<string> Errors =>
            log.Entries.Where(entry => entry.Level >= LogLevel.Error).Select(entry => entry.Text);

        public Flood Flood => Services.GetRequiredService<Flood>();

        public TransactionFaults Transactions => Services.GetRequiredService<TransactionFaults>();

        public FailureRecorder Failures => Services.GetRequiredService<FailureRecorder>();

        public string[] Notes => Services.GetRequiredService<Recorder<string>>().Values;

        public IDeadLetterQueue DeadLetters => Flood.GroupDeadLetters("jobs", "work");

        public async Task<Service> StartAsync()
        {
            await host.StartAsync();
            _isRunning = true;
            return this;
        }

        /// <summary>Appends jobs. A value has the same message id on every instance.</summary>
        public async Task AppendAsync(params string[] jobs)
        {
            foreach (var job in jobs) await Flood.Topic<string>("jobs").AppendAsync(job);
        }

        public async Task RunAsync(params string[] jobs)
        {
            await AppendAsync(jobs);
            await WhenIdleAsync();
        }

        public Task WhenIdleAsync() => Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);

        public Task WaitForDeadLettersAsync(int count) => Eventually.HoldsAsync(
            async () => (await DeadLetters.ListAsync(100)).Count == count, $"there are {count} dead letters");

        /// <summary>Reads the metric <c>flood.inbox.duplicates</c>.</summary>
        public long Duplicates(string consumer = "work")
        {
            long? count = null;
            using var listener = new MeterListener();
            listener.InstrumentPublished = (instrument, subscriber) =>
            {
                if (instrument.Name == "flood.inbox.duplicates") subscriber.EnableMeasurementEvents(instrument);
            };
            listener.SetMeasurementEventCallback<long>((_, value, tags, _) =>
            {
                if (Equals(tags[1].Value, Flood.Settings.NodeName) && Equals(tags[2].Value, consumer)) count = value;
            });
            listener.Start();
            listener.RecordObservableInstruments();
            return Assert.NotNull(count);
        }

        public Task StopAsync(CancellationToken deadline)
        {
            _isRunning = false;
            return host.StopAsync(deadline);
        }

        public async ValueTask DisposeAsync()
        {
            if (_isRunning) await StopAsync(default);
            await ((IAsyncDisposable)host).DisposeAsync();
        }
    }
}
