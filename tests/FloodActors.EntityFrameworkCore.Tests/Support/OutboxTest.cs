using System.Diagnostics.Metrics;
using FloodActors.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>Runs instances of a service that share a database, and record the topic <c>notes</c>.</summary>
public abstract class OutboxTest : InFolder, IAsyncLifetime
{
    private readonly List<Instance> _instances = [];
    private readonly Guid _id = Guid.NewGuid();

    public virtual Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var instance in _instances) await instance.DisposeAsync();
    }

    protected static string[] Numbers(int count) => [.. Enumerable.Range(0, count).Select(number => $"{number}")];

    protected string ConnectionString(string database = "shop") => $"Data Source={Folder}/{database}.db;Pooling=false";

    /// <summary>Returns a database's name on a server that several tests share.</summary>
    protected string UniqueName(string database) => $"{database}{_id:N}";

    protected virtual DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        options.UseSqlite(ConnectionString(database));

    protected ShopDb Open(string database = "shop") =>
        new((DbContextOptions<ShopDb>)Use(new DbContextOptionsBuilder<ShopDb>(), database).Options);

    protected async Task<List<FloodOutboxMessage>> RowsAsync()
    {
        await using var db = Open();
        return await db.Outbox.OrderBy(row => row.Id).ToListAsync();
    }

    protected Task WaitUntilEmptyAsync() =>
        Eventually.HoldsAsync(async () => (await RowsAsync()).Count == 0, "the outbox is empty");

    /// <summary>Builds an instance. A setting has the form <c>Key=Value</c>.</summary>
    protected Instance Build(
        string[]? settings = null, Action<IServiceCollection>? configure = null, string database = "shop",
        bool keepsRows = false)
    {
        using (var db = Open(database)) db.Database.EnsureCreated();
        var (log, faults, port) = (new LogCollector(), new DatabaseFaults(), FreePort.Next());
        var builder = TestHostBuilder.Create(log);
        builder.ConfigureContainer(new DefaultServiceProviderFactory(
            new ServiceProviderOptions { ValidateScopes = true, ValidateOnBuild = true }));
        builder.Services.AddFloodNode(new ConfigurationBuilder().AddCommandLine(
            [$"Port={port}", $"Store:Path={Folder}/{port}.db", "PeerTimeout=2m", .. settings ?? []]).Build());
        builder.Services.AddSingleton<Recorder<string>>()
            .AddFloodSubscriber<Recorder<string>, string>("notes").AddHealthChecks();
        if (keepsRows) builder.Services.AddFloodOutbox<ShopDb>(new() { KeepUntilFinished = true });
        else builder.Services.AddFloodOutbox<ShopDb>();
        configure?.Invoke(builder.Services);
        if (builder.Services.All(service => service.ServiceType != typeof(ShopDb)))
            builder.Services.AddDbContext<ShopDb>(options => Use(options, database).AddInterceptors(faults));
        _instances.Add(new Instance(builder.Build(), port, log, faults));
        return _instances[^1];
    }

    protected sealed class Instance(IHost host, int port, LogCollector log, DatabaseFaults faults) : IAsyncDisposable
    {
        private bool _isRunning;

        public IServiceProvider Services => host.Services;

        public int Port => port;

        public string AsPeer => $"Peers:0=127.0.0.1:{port}";

        public LogCollector Log => log;

        public DatabaseFaults Faults => faults;

        public Flood Flood => Services.GetRequiredService<Flood>();

        public string[] Notes => Recorded<string>().Values;

        public GroupStatus? Relay => Flood.GetLocalGroups().FirstOrDefault(group => group.Topic is null);

        public bool IsRelaying => Relay?.Members.Any(member => member is { IsSelf: true, Partitions: 1 }) == true;

        public Recorder<T> Recorded<T>() => Services.GetRequiredService<Recorder<T>>();

        public async Task<Instance> StartAsync()
        {
            await host.StartAsync();
            _isRunning = true;
            return this;
        }

        public async Task InScopeAsync(Func<ShopDb, IFloodOutbox, Task> work)
        {
            await using var scope = Services.CreateAsyncScope();
            var services = scope.ServiceProvider;
            await work(services.GetRequiredService<ShopDb>(), services.GetRequiredService<IFloodOutbox>());
        }

        public Task SaveAsync(Func<IFloodOutbox, Task> work) => InScopeAsync(async (db, outbox) =>
        {
            await work(outbox);
            await db.SaveChangesAsync();
        });

        public Task CommitAsync(params string[] notes) => SaveAsync(async outbox =>
        {
            foreach (var note in notes) await outbox.PublishAsync("notes", note);
        });

        /// <summary>Gives the schedule the limit that it has in a process with this heap.</summary>
        public Task FitScheduleToHeapAsync(long heapBytes) => Flood.Invoke(node =>
        {
            node.State.Keys.Schedule.FitToHeap(heapBytes);
            return true;
        });

        public Task WhenIdleAsync() => Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);

        /// <summary>Waits for the last of the notes, and asserts that exactly these have arrived, in order.</summary>
        public async Task ExpectAsync(params string[] notes)
        {
            await Eventually.Holds(() => Notes.Contains(notes[^1]), "the last note arrives");
            await WhenIdleAsync();
            Assert.Equal(notes, Notes);
        }

        public async Task<HealthReportEntry> WaitForHealthAsync(HealthStatus status, string text = "")
        {
            HealthReportEntry live = default;
            await Eventually.HoldsAsync(IsReportedAsync, $"the health is {status}: {text}");
            return live;

            async Task<bool> IsReportedAsync()
            {
                var report = await Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
                live = report.Entries["flood-live"];
                return live.Status == status && live.Description!.Contains(text, StringComparison.Ordinal);
            }
        }

        public Dictionary<string, double> ReadGauges()
        {
            var values = new Dictionary<string, double>();
            using var listener = new MeterListener();
            listener.InstrumentPublished = (instrument, subscriber) =>
            {
                if (instrument.Meter.Name == FloodDiagnostics.MeterName) subscriber.EnableMeasurementEvents(instrument);
            };
            listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) =>
            {
                if (tags is [_, { Value: string node }, { Key: "flood.outbox" }, .. var group]
                    && (node == Flood.Settings.NodeName || node.EndsWith($":{port}", StringComparison.Ordinal)))
                    values[instrument.Name + string.Concat(group.ToArray().Select(tag => $" {tag.Value}"))] = value;
            });
            listener.Start();
            listener.RecordObservableInstruments();
            return values;
        }

        public async ValueTask DisposeAsync()
        {
            if (_isRunning) await host.StopAsync();
            _isRunning = false;
            await ((IAsyncDisposable)host).DisposeAsync();
        }
    }
}
