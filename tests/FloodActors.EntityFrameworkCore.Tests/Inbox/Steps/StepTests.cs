using System.Collections.Concurrent;
using System.Data;
using Microsoft.AspNetCore.Identity;
using Microsoft.AspNetCore.Identity.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Runs ordinary jobs that call the inbox, on SQLite. The subclasses repeat them on servers.</summary>
public partial class StepTests : StepTest
{
    /// <summary>The settings with which a database refuses a second connection or a long transaction.</summary>
    protected virtual string ScarceConnections => "";

    [Fact]
    public async Task Work_runs_once_for_two_instances_and_the_rest_of_the_handler_runs_on_both()
    {
        var results = new ConcurrentQueue<bool>();
        Service[] instances = [await StartStepsAsync(HandleAsync), await StartStepsAsync(HandleAsync)];
        foreach (var instance in instances) await instance.RunAsync("a");
        await ExpectAsync(receipts: 1, "a", "after", "after");
        Assert.Equal([true, false], results);
        Assert.Equal([0, 1], instances.Select(instance => instance.Duplicates()));
        Assert.Empty(instances.SelectMany(instance => instance.Log.Warnings));

        async Task HandleAsync(Call call)
        {
            results.Enqueue(await call.OnceAsync(() => call.SaveAsync()));
            await call.SaveAsync("after");
        }
    }

    [Fact]
    public async Task Handler_that_selects_its_tenant_writes_to_that_database_only()
    {
        string[] tenants = ["acme", "zenith"];
        foreach (var tenant in tenants)
            await using (var db = Open(tenant)) await db.Database.EnsureCreatedAsync();
        foreach (var _ in new[] { 1, 2 })
        {
            var service = await Build(_ => Task.CompletedTask, services => services.AddFloodInbox()
                .AddScoped<Tenant>().AddFloodConsumer<TenantWorker, string>("jobs", "work", OneAttempt)
                .AddDbContext<WorkDb>((scope, options) => Use(options, scope.GetRequiredService<Tenant>().Name)))
                .StartAsync();
            await service.RunAsync("acme 1", "zenith 1", "acme 2");
            Assert.Empty(service.Failures.Failures);
        }
        Assert.Equal(["acme 1", "acme 2"], await EffectsAsync("acme"));
        Assert.Equal(["zenith 1"], await EffectsAsync("zenith"));
        await ExpectAsync(receipts: 0);
    }

    [Fact]
    public async Task One_message_runs_the_same_step_in_the_database_of_each_tenant_at_once()
    {
        string[] tenants = ["acme", "zenith"];
        foreach (var tenant in tenants)
            await using (var db = Open(tenant)) await db.Database.EnsureCreatedAsync();
        var (allInside, inside) = (Signal(), 0);
        var service = await StartStepsAsync(call => Task.WhenAll(tenants.Select(async tenant =>
        {
            await using var db = Open(tenant);
            await call.Inbox.RunOnceAsync(db, async () =>
            {
                if (Interlocked.Increment(ref inside) == tenants.Length) allInside.SetResult();
                await allInside.Task;
                await (call with { Db = db }).SaveAsync(tenant);
            });
        })));
        await service.RunAsync("a");
        Assert.Empty(service.Failures.Failures);
        foreach (var tenant in tenants) Assert.Equal([tenant], await EffectsAsync(tenant));
    }

    [Fact]
    public async Task Loop_whose_last_item_always_fails_mails_and_marks_each_other_item_once()
    {
        var mails = new ConcurrentQueue<string>();
        string[] customers = [.. Enumerable.Range(1, 40).Select(number => $"{number}")];
        var service = await StartStepsAsync(
            async call =>
            {
                foreach (var customer in customers)
                    await call.Inbox.RunOnceAsync(call.Db, customer, async () =>
                    {
                        await call.SaveAsync(customer);
                        if (customer == "40") throw new IOException("The mail server refuses the address.");
                        mails.Enqueue(customer);
                    });
            },
            OneAttempt with { MaxAttempts = 5, Backoff = new() { Initial = TimeSpan.FromMilliseconds(1) } });
        await service.RunAsync("a");
        await service.WaitForDeadLettersAsync(1);
        Assert.Equal(5, service.Failures.Failures.Count);
        Assert.Equal(customers[..39], mails);
        await ExpectAsync(receipts: 39, customers[..39]);
    }

    [Fact]
    public async Task Handlers_that_wait_between_steps_hold_no_connection()
    {
        var (release, waiting) = (Signal(), new ConcurrentQueue<WorkDb>());
        var service = await StartStepsAsync(
            async call =>
            {
                await call.StepAsync("before");
                waiting.Enqueue(call.Db);
                await release.Task;
                await call.StepAsync("after");
            },
            configure: services => services.AddDbContext<WorkDb>(options => Use(options, "work", ScarceConnections)));
        await service.AppendAsync("a", "b", "c", "d");
        await Eventually.Holds(() => waiting.Count == 4, "all handlers wait");
        Assert.All(waiting, db => Assert.Equal(ConnectionState.Closed, db.Database.GetDbConnection().State));
        await using (var request = service.Services.CreateAsyncScope())
            Assert.Equal(4, await request.ServiceProvider.GetRequiredService<WorkDb>().Effects.CountAsync());
        release.SetResult();
        await service.WhenIdleAsync();
        await ExpectAsync(receipts: 8, [.. Enumerable.Repeat("before", 4), .. Enumerable.Repeat("after", 4)]);
    }

    [Fact]
    public async Task Progress_is_visible_at_once_and_a_request_can_change_its_row()
    {
        var (saved, release) = (Signal(), Signal());
        var service = await StartStepsAsync(async call =>
        {
            await call.SaveAsync("running");
            await call.Inbox.RunOnceAsync(call.Db, "first", () => SetTextAsync(call.Db, "half"));
            saved.SetResult();
            await release.Task;
        });
        await service.AppendAsync("a");
        await saved.Task.WaitAsync(Eventually.DefaultTimeout);
        await ExpectAsync(receipts: 1, "half");
        await using (var request = Open()) await SetTextAsync(request, "cancelled");
        release.SetResult();
        await service.WhenIdleAsync();
        await ExpectAsync(receipts: 1, "cancelled");

        static Task SetTextAsync(WorkDb db, string text) =>
            db.Effects.ExecuteUpdateAsync(set => set.SetProperty(effect => effect.Text, text));
    }

    /// <summary>The second instance stands for the member that gets the message after the shutdown.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task Job_that_a_shutdown_interrupts_is_unfinished_and_resumes_behind_its_last_step(bool catchesAll)
    {
        var (reached, ran) = (Signal(), new ConcurrentQueue<string>());
        string[] steps = ["1", "2", "3", "4"];
        var first = await StartStepsAsync(HandleAsync);
        var failures = first.Failures;
        await first.AppendAsync("a");
        await reached.Task.WaitAsync(Eventually.DefaultTimeout);
        await Record.ExceptionAsync(() => first.StopAsync(new CancellationToken(canceled: true)));
        await Eventually.Holds(() => !failures.Failures.IsEmpty, "the attempt ends without success");
        Assert.IsAssignableFrom<OperationCanceledException>(failures.Of("a"));
        await ExpectAsync(receipts: 2, "1", "2");

        await (await StartStepsAsync(HandleAsync)).RunAsync("a");
        await ExpectAsync(receipts: 4, steps);
        Assert.Equal(["1", "2", "3", "3", "4"], ran);

        async Task HandleAsync(Call call)
        {
            foreach (var step in steps)
            {
                var running = () => call.Inbox.RunOnceAsync(call.Db, step, async () =>
                {
                    ran.Enqueue(step);
                    await call.SaveAsync(step);
                    if (step == "3" && reached.TrySetResult())
                        await Task.Delay(Timeout.Infinite, call.Context.Cancellation);
                });
                await (catchesAll ? Record.ExceptionAsync(running) : (Task)running());
            }
        }
    }

    [Fact]
    public async Task Handler_that_never_calls_the_inbox_gets_no_context_and_takes_no_lock()
    {
        var (called, release) = (Signal(), Signal());
        var service = await Build(_ => Task.CompletedTask, services => services.AddFloodInbox()
            .AddScoped<WorkDb>(_ => throw new InvalidOperationException("Nothing may create the context."))
            .AddSingleton(new Waiter(called, release)).AddFloodConsumer<Waiter, string>("jobs", "work")).StartAsync();
        await service.AppendAsync("a");
        await called.Task.WaitAsync(Eventually.DefaultTimeout);
        await using (var request = Open()) await request.Stocks.ExecuteUpdateAsync(
            set => set.SetProperty(stock => stock.Count, 1));
        release.SetResult();
        await service.WhenIdleAsync();
        await ExpectAsync(receipts: 0);
        Assert.Empty(service.Log.With("inbox"));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Change_that_Identity_refuses_is_never_committed(bool discards)
    {
        var service = await StartStepsAsync(
            async call =>
            {
                var db = call.Scope.GetRequiredService<UsersDb>();
                var users = call.Scope.GetRequiredService<UserManager<IdentityUser>>();
                var bob = (await users.FindByNameAsync("bob"))!;
                try
                {
                    await call.Inbox.RunOnceAsync(db, async () =>
                    {
                        Assert.False((await users.SetUserNameAsync(bob, "not valid")).Succeeded);
                        if (discards) await db.Entry(bob).ReloadAsync();
                    });
                }
                finally
                {
                    await db.SaveChangesAsync();
                }
            },
            configure: services => services.AddScoped(_ => OpenUsers())
                .AddIdentityCore<IdentityUser>().AddEntityFrameworkStores<UsersDb>());
        await using var reader = OpenUsers();
        await reader.Database.EnsureCreatedAsync();
        reader.Add(new IdentityUser("bob") { NormalizedUserName = "BOB" });
        await reader.SaveChangesAsync();
        await service.RunAsync("a");
        Assert.Equal("bob", await reader.Users.Select(user => user.UserName).SingleAsync());
        Assert.Equal(discards ? 1 : 0, await reader.Set<FloodInboxReceipt>().CountAsync());
        if (discards) Assert.Empty(service.Failures.Failures);
        else AssertContains("unsaved changes to IdentityUser", service.Failures.Of("a").Message);

        UsersDb OpenUsers() => new(Use(new DbContextOptionsBuilder(), "users").Options);
    }

    [Fact]
    public async Task Each_module_passes_its_own_context_and_work_that_does_not_save_fails()
    {
        await using var reader = OpenModule();
        await reader.GetService<IRelationalDatabaseCreator>().CreateTablesAsync();
        var service = await StartStepsAsync(async call =>
        {
            await using var module = OpenModule();
            await call.OnceAsync(() => call.SaveAsync());
            await call.Inbox.RunOnceAsync(module, async () =>
            {
                module.Add(new Effect { Text = call.Value });
                if (call.Value == "saves") await module.SaveChangesAsync();
            });
        });
        await service.RunAsync("saves", "forgets");
        await ExpectAsync(receipts: 2, "saves", "forgets");
        Assert.Equal(["saves"], await reader.Set<Effect>().Select(effect => effect.Text).ToListAsync());
        Assert.Equal(1, await reader.Set<FloodInboxReceipt>().CountAsync());
        AssertContains("unsaved changes to Effect in ModuleDb", service.Failures.Of("forgets").Message);
        AssertContains("save them with SaveChangesAsync, or discard them", service.Failures.Of("forgets").Message);

        ModuleDb OpenModule() => new(Use(new DbContextOptionsBuilder()).Options);
    }

    [Fact]
    public async Task Step_whose_commit_result_is_lost_takes_effect_once()
    {
        var service = await StartStepsAsync(
            async call =>
            {
                call.Scope.GetRequiredService<TransactionFaults>().LosesNextCommit = call.Context.Attempt == 1;
                await call.StepAsync("first");
                await call.StepAsync("second");
            },
            new());
        await service.RunAsync("a");
        await ExpectAsync(receipts: 2, "first", "second");
        Assert.Equal(1, service.Duplicates());
    }

    /// <summary>The inbox of 7638116e that wrapped whole handlers has written these rows for "a" and "b".</summary>
    [Fact]
    public async Task Stored_receipt_of_a_whole_handler_prevents_a_repeat_and_is_deleted_after_its_expiry()
    {
        await using var db = Open();
        var tomorrow = DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeMilliseconds();
        db.AddRange(
            Receipt("fa841ca2-764a-c16f-8651-04874359178b", "8bb8212727e4c2dc1f60125a8f5768b6", 433714546, tomorrow),
            Receipt("14c42264-5034-0618-05f4-1cfc268dbd08", "1d3b7577dcc8e3dcb4cb65d872be68d4", 1956470155, 0));
        await db.SaveChangesAsync();
        var service = await StartStepsAsync(Once(call => call.SaveAsync()));
        await service.RunAsync("a");
        await ExpectAsync(receipts: 1);
        Assert.Equal(1, service.Duplicates());
        Assert.Empty(service.Failures.Failures);

        static FloodInboxReceipt Receipt(string id, string message, int nonce, long expiry) => new()
        {
            Id = Guid.Parse(id), Consumer = "work", MessageId = message, Nonce = nonce, ExpiresAtUnixMs = expiry,
        };
    }

    private async Task<List<string>> EffectsAsync(string database)
    {
        await using var db = Open(database);
        return await db.Effects.Select(effect => effect.Text).OrderBy(text => text).ToListAsync();
    }

    private sealed class Tenant
    {
        public string Name { get => field ?? throw new InvalidOperationException("No tenant is selected."); set; }
    }

    private sealed class TenantWorker(IServiceScopeFactory scopes, IFloodInbox inbox) : IFloodHandler<string>
    {
        public async Task HandleAsync(MessageContext<string> context)
        {
            await using var scope = scopes.CreateAsyncScope();
            scope.ServiceProvider.GetRequiredService<Tenant>().Name = context.Value.Split(' ')[0];
            var db = scope.ServiceProvider.GetRequiredService<WorkDb>();
            await inbox.RunOnceAsync(db, () => new Call(context, db, scope.ServiceProvider).SaveAsync());
        }
    }

    private sealed class Waiter(TaskCompletionSource called, TaskCompletionSource release) : IFloodHandler<string>
    {
        public Task HandleAsync(MessageContext<string> context)
        {
            called.SetResult();
            return release.Task;
        }
    }

    private sealed class UsersDb(DbContextOptions options) : IdentityDbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder builder) => base.OnModelCreating(builder.AddFloodInbox());
    }

    /// <summary>A second module, with its own tables in the same database.</summary>
    private sealed class ModuleDb(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.AddFloodInbox().Entity<FloodInboxReceipt>().ToTable("ModuleInbox");
            modelBuilder.Entity<Effect>().ToTable("ModuleEffects");
        }
    }
}
