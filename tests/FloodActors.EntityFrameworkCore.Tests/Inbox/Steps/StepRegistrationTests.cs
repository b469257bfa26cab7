using System.Transactions;
using FloodActors.Jobs;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Tests which calls the inbox refuses, and which consumer names its receipts have.</summary>
public sealed class StepRegistrationTests : StepTest
{
    [Fact]
    public async Task Direct_job_is_refused_inside_a_step_and_accepted_after_it()
    {
        var (refusal, later) = ((Exception?)null, default(MessageId));
        var service = await StartStepsAsync(
            async call =>
            {
                var jobs = call.Scope.GetRequiredService<IFloodJobs>();
                await call.OnceAsync(async () => refusal = await Record.ExceptionAsync(() => jobs.EnqueueAsync(1)));
                later = await jobs.EnqueueAsync(2);
            },
            configure: services => services.AddFloodJob<int>("mail"));
        await service.AppendAsync("a");
        await Eventually.Holds(() => later != default, "the handler has returned");

        Assert.Matches("RunOnceAsync.*IFloodJobOutbox", Assert.IsType<InvalidOperationException>(refusal).Message);
        Assert.Equal(later, (await service.Flood.ReadAsync().SingleAsync(one => one.Topic == "flood-job.mail")).Id);
    }

    /// <summary>A handler that catches the error fails too, if the step executor has refused the call.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task Wrong_call_fails_with_the_remedy_and_commits_nothing(bool catchesAll)
    {
        Dictionary<string, (string Error, Func<Call, Task> Handler)> cases = new()
        {
            ["nested"] = ("cannot be nested", call => call.OnceAsync(() => call.StepAsync("inner"))),
            ["nested in another context"] = ("cannot be nested", call => call.OnceAsync(async () =>
            {
                await using var db = Open();
                await (call with { Db = db }).StepAsync("inner");
            })),
            ["unsaved before"] = ("unsaved changes to Effect before RunOnceAsync", async call =>
            {
                await call.Add();
                await call.StepAsync("step");
            }),
            ["unsaved after"] = ("has left unsaved changes to Effect", call => call.OnceAsync(() => call.Add())),
            ["undetected"] = ("has left unsaved changes to Stock", call => call.OnceAsync(async () =>
            {
                call.Db.ChangeTracker.AutoDetectChangesEnabled = false;
                (await call.Db.Stocks.FindAsync(1))!.Count++;
            })),
            ["transaction"] = ("End that transaction", call => call.Db.Database.CreateExecutionStrategy().ExecuteAsync(
                async () =>
                {
                    await using var transaction = await call.Db.Database.BeginTransactionAsync();
                    await call.StepAsync("step");
                })),
            ["ambient"] = ("End that transaction", async call =>
            {
                using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
                await call.StepAsync("step");
            }),
            ["other context"] = ("move that code out of the work of RunOnceAsync", call => call.OnceAsync(async () =>
            {
                await using var db = Open();
                await db.Stocks.ExecuteDeleteAsync();
            })),
            ["other scope"] = ("Pass that instance to code in other scopes", async call =>
            {
                await using var scope = call.Scope.CreateAsyncScope();
                await (call with { Scope = scope.ServiceProvider }).StepAsync("step");
            }),
            ["other scope in a step"] = ("Pass that instance to code in other scopes", Once(async call =>
            {
                await using var scope = call.Scope.CreateAsyncScope();
                await (call with { Scope = scope.ServiceProvider }).StepAsync("step");
            })),
            ["no table"] = ("modelBuilder.AddFloodInbox()", async call =>
            {
                await using var db = new DbContext(Use(new DbContextOptionsBuilder()).Options);
                await call.Inbox.RunOnceAsync(db, () => Task.CompletedTask);
            }),
            ["empty step"] = ("Parameter 'step'", call => call.StepAsync("")),
        };
        if (catchesAll)
            cases = cases
                .ExceptBy(["other context", "other scope", "other scope in a step", "empty step"], one => one.Key)
                .ToDictionary();
        var service = await StartStepsAsync(call => catchesAll
            ? Record.ExceptionAsync(() => cases[call.Value].Handler(call)) : cases[call.Value].Handler(call));
        await service.RunAsync([.. cases.Keys]);
        Assert.All(cases, one => AssertContains(one.Value.Error, service.Failures.Of(one.Key).Message));
        await ExpectAsync(receipts: 0);
    }

    [Fact]
    public async Task Call_from_a_request_a_plain_subscriber_or_an_ended_handler_is_refused()
    {
        IFloodInbox? kept = null;
        var service = await StartStepsAsync(
            call =>
            {
                kept = call.Value == "a" ? call.Inbox : kept;
                return call.Value == "a" ? Task.CompletedTask : call.StepAsync("step");
            },
            configure: services => services.AddFloodSubscriber<Worker, string>("plain"));
        await service.Flood.Topic<string>("plain").PublishAsync("b");
        await service.RunAsync("a");
        await using var request = service.Services.CreateAsyncScope();
        await using var db = Open();
        foreach (var inbox in new[] { kept!, request.ServiceProvider.GetRequiredService<IFloodInbox>() })
            AssertContains("outside a handler", (await Assert.ThrowsAsync<InvalidOperationException>(
                () => inbox.RunOnceAsync(db, () => Task.CompletedTask))).Message);
        AssertContains("a subscription with a DurableName", service.Failures.Of("b").Message);
    }

    [Fact]
    public async Task Loop_without_step_names_fails_in_every_attempt_instead_of_skipping_its_items()
    {
        var service = await StartStepsAsync(
            async call =>
            {
                foreach (var item in new[] { "1", "2" })
                    await Record.ExceptionAsync(() => call.OnceAsync(() => call.SaveAsync(item)));
            },
            OneAttempt with { MaxAttempts = 2 });
        await service.RunAsync("a");
        await service.WaitForDeadLettersAsync(1);
        Assert.Equal(2, service.Failures.Failures.Count(failure => failure.Error.Message.Contains("own step name")));
    }

    [Fact]
    public async Task Saved_update_of_a_complex_collection_is_no_unsaved_change()
    {
        await using var db = new BoxDb(Use(new DbContextOptionsBuilder(), "boxes").Options);
        await db.Database.EnsureCreatedAsync();
        var box = db.Add(new Box { Labels = [new()] }).Entity;
        await db.SaveChangesAsync();
        var service = await StartStepsAsync(call => call.Inbox.RunOnceAsync(db, () =>
        {
            db.Update(box);
            return db.SaveChangesAsync();
        }));
        await service.RunAsync("a");
        Assert.Empty(service.Failures.Failures);
        Assert.Equal(1, await db.Set<FloodInboxReceipt>().CountAsync());
    }

    [Fact]
    public async Task Failed_step_can_be_repeated_in_the_same_call()
    {
        var service = await StartStepsAsync(async call =>
        {
            await Assert.ThrowsAsync<FormatException>(() => call.Inbox.RunOnceAsync(call.Db, "step", async () =>
            {
                await call.SaveAsync("failed");
                throw new FormatException();
            }));
            Assert.True(await call.StepAsync("step"));
        });
        await service.RunAsync("a");
        Assert.Empty(service.Failures.Failures);
        await ExpectAsync(receipts: 1, "step");
    }

    [Theory, InlineData(1, "Await every call of the inbox"), InlineData(2, "Two steps use one instance")]
    public async Task Step_that_is_not_awaited_keeps_its_context_until_its_end_and_fails_the_handler(
        int calls, string error)
    {
        var (returned, release) = (Signal(), Signal());
        var service = await StartStepsAsync(call =>
        {
            foreach (var step in Enumerable.Range(1, calls))
                _ = call.Inbox.RunOnceAsync(call.Db, $"{step}", async () =>
                {
                    await release.Task;
                    await call.SaveAsync();
                });
            returned.SetResult();
            return Task.CompletedTask;
        });
        await service.AppendAsync("a");
        await returned.Task.WaitAsync(Eventually.DefaultTimeout);
        await Assert.ThrowsAsync<TimeoutException>(() => service.Services.WhenFloodIdleAsync(TimeSpan.FromSeconds(1)));
        release.SetResult();
        await service.WhenIdleAsync();
        AssertContains(error, service.Failures.Of("a").Message);
        await ExpectAsync(receipts: 1, "a");
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Handler_that_returns_after_its_cancellation_is_unfinished_only_if_it_has_run_a_step(bool hasStep)
    {
        var (waiting, ended) = (Signal(), Signal());
        var service = await StartStepsAsync(
            async call =>
            {
                if (hasStep) await call.StepAsync("step");
                waiting.SetResult();
                await Record.ExceptionAsync(() => Task.Delay(Timeout.Infinite, call.Context.Cancellation));
            },
            configure: services => services.Insert(
                0, ServiceDescriptor.Singleton<IFloodHandlerFilter>(new EndSignaller(ended))));
        var failures = service.Failures;
        await service.AppendAsync("a");
        await waiting.Task.WaitAsync(Eventually.DefaultTimeout);
        await Record.ExceptionAsync(() => service.StopAsync(new CancellationToken(canceled: true)));
        await ended.Task.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(hasStep, failures.Failures.Any(failure => failure.Error is OperationCanceledException));
    }

    [Fact]
    public async Task Context_that_a_failed_step_has_cleared_is_refused_but_another_is_not()
    {
        var service = await StartStepsAsync(async call =>
        {
            var stock = await call.Db.Stocks.FindAsync(1);
            await Record.ExceptionAsync(() => call.OnceAsync(() => Task.FromResult(stock!.Id = 7)));
            await using var fresh = Open();
            await (call with { Db = fresh }).StepAsync("fresh");
            await call.StepAsync("cleared");
        });
        await service.RunAsync("a");
        AssertContains("has detached all entities", service.Failures.Of("a").Message);
        Assert.Single(service.Log.With("A failed step of message"));
        await ExpectAsync(receipts: 1, "fresh");
    }

    [Fact]
    public async Task Groups_durable_subscriptions_and_renamed_groups_have_the_receipts_of_their_consumer_names()
    {
        var service = await StartStepsAsync(call => call.StepAsync("step"), configure: services => services
            .AddFloodInbox(new() { ConsumerNames = new Dictionary<string, string> { ["renamed"] = "work" } })
            .AddFloodConsumer<Worker, string>("jobs", "renamed")
            .AddFloodSubscriber<Worker, string>("jobs", new() { DurableName = "audit" }));
        await service.RunAsync("a");
        Assert.Equal(["audit", "work"], (await ReceiptsAsync()).Select(receipt => receipt.Consumer).Order());
        await ExpectAsync(receipts: 2, "step", "step");
    }

    [Fact]
    public async Task Handlers_with_equal_receipts_start_and_are_refused_only_when_they_call()
    {
        var service = await StartStepsAsync(
            call => call.Value == "calls" ? call.StepAsync("step") : call.SaveAsync(),
            configure: services =>
                services.AddFloodSubscriber<Recorder<string>, string>(">", new() { DurableName = "work" }));
        await service.RunAsync("calls", "saves");
        AssertContains("Give them different names", service.Failures.Of("calls").Message);
        await ExpectAsync(receipts: 0, "saves");
    }

    [Fact]
    public async Task Filter_that_calls_the_handler_twice_sees_a_duplicate()
    {
        var service = await StartStepsAsync(
            call => call.StepAsync("step"), configure: services => services.AddScoped<IFloodHandlerFilter, Repeater>());
        await service.RunAsync("a");
        Assert.Empty(service.Failures.Failures);
        await ExpectAsync(receipts: 1, "step");
        Assert.Equal(1, service.Duplicates());
    }

    [Fact]
    public async Task Option_that_cannot_take_effect_is_refused()
    {
        Assert.Throws<InvalidOperationException>(
            () => new ServiceCollection().AddFloodInbox(new()).AddFloodInbox().AddFloodInbox(new()));
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => StartStepsAsync(
            _ => Task.CompletedTask,
            configure: services => services.AddFloodInbox(
                new() { ConsumerNames = new Dictionary<string, string> { ["wrok"] = "old" } })));
        AssertContains("names 'wrok'", error.Message);
    }

    [Fact]
    public void Key_of_a_step_never_changes() => Assert.Equal(
        Guid.Parse("2fbd4ae5744e9a67d123b3faa40b7c50"),
        FloodInboxReceipt.KeyOf("work", new(1, 2), "jobs", "key", "step"));

    private sealed class Box
    {
        public int Id { get; set; }

        public List<Label> Labels { get; set; } = [];
    }

    private sealed class Label
    {
        public string Text { get; set; } = "";
    }

    private sealed class BoxDb(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddFloodInbox().Entity<Box>().ComplexCollection(box => box.Labels).ToJson();
    }

    private sealed class Repeater : IFloodHandlerFilter
    {
        public async Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
        {
            await handler();
            await handler();
        }
    }

    private sealed class EndSignaller(TaskCompletionSource ended) : IFloodHandlerFilter
    {
        public async Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
        {
            try
            {
                await handler();
            }
            finally
            {
                ended.SetResult();
            }
        }
    }
}
