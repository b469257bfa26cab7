using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the names, classes, options and settings that a job accepts.</summary>
public sealed class JobRegistrationTests : EnqueueTest
{
    [Theory]
    [InlineData(""), InlineData("a b"), InlineData("a.*"), InlineData("a..b"), InlineData("$a")]
    public void Name_that_cannot_be_part_of_a_topic_is_refused(string name) => Assert.Contains(
        "is no valid name for a job",
        Assert.Throws<ArgumentException>(() => new ServiceCollection().AddFloodJob<SendWelcome>(name)).Message);

    [Fact]
    public void Class_has_one_name_and_name_has_one_class_and_one_handler_in_each_flood()
    {
        var services = new ServiceCollection().AddFloodJob<SendWelcome, Handler<SendWelcome>>("welcome");

        AssertRefused("is already the job 'welcome'", () => services.AddFloodJob<SendWelcome>("greet"));
        AssertRefused("'welcome' already has the class", () => services.AddFloodJob<CloseAccount>("welcome"));
        AssertRefused("already has the handler", () => services.AddFloodJob<SendWelcome, Failing>("welcome"));
        services.AddFloodJob<SendWelcome, Failing>("greet", flood: "other");
        services.AddFloodJob<CloseAccount>("welcome", "third");

        static void AssertRefused(string error, Action register) =>
            Assert.Contains(error, Assert.Throws<ArgumentException>(register).Message);
    }

    [Fact]
    public async Task Registration_without_a_handler_may_be_repeated_and_combined_with_the_handler()
    {
        var host = await StartAsync(services => services.AddFloodJob<SendWelcome>("welcome")
            .AddFloodJob<SendWelcome, Handler<SendWelcome>>("welcome").AddFloodJob<SendWelcome>("welcome"));

        await ExpectAsync((new SendWelcome(7), await JobsOf(host).EnqueueAsync(new SendWelcome(7))));
        var group = Assert.Single(FloodOf(host).GetLocalGroups());
        Assert.Equal(("welcome", "flood-job.welcome"), (group.Name, group.Topic));
    }

    [Fact]
    public void Changing_one_option_keeps_the_retries_and_the_timeout_of_a_recurring_job()
    {
        var services = new ServiceCollection().AddFloodJob<SendWelcome, Failing>(
            "welcome", options => options with { OrderingKey = job => $"{job.Customer}", MaxConcurrency = 2 });

        var options = services.BuildServiceProvider().GetServices<HandlerRegistration>()
            .Single(one => one.Consumer is not null).Consumer!.MemberOptions.ToDictionary();
        Assert.Equal(2, options["MaxConcurrency"]);
        Assert.Equal(new RecurringJobOptions().HandlerTimeout, options["HandlerTimeout"]);
        Assert.Equal(
            new RetryBackoff { Initial = TimeSpan.FromSeconds(1), Max = TimeSpan.FromMinutes(5) }, options["Backoff"]);
    }

    [Fact]
    public void New_options_get_the_defaults_of_a_job_for_what_they_do_not_set()
    {
        Assert.Equal(OptionsOf(null), OptionsOf(_ => new()));
        Assert.Equal(
            OptionsOf(options => options with { MaxAttempts = 10, HandlerTimeout = null, Backoff = new() }),
            OptionsOf(_ => new() { MaxAttempts = 10, HandlerTimeout = null, Backoff = new() }));
        Assert.Contains(("MaxAttempts", 10), OptionsOf(_ => new() { MaxAttempts = 10 }));

        static (string, object?)[] OptionsOf(
            Func<ConsumerOptions<SendWelcome>, ConsumerOptions<SendWelcome>>? change) =>
            new ServiceCollection().AddFloodJob<SendWelcome, Failing>("welcome", change).BuildServiceProvider()
                .GetServices<HandlerRegistration>().Single(one => one.Consumer is not null).Consumer!.MemberOptions;
    }

    [Fact]
    public void Both_spellings_of_a_floods_name_register_for_one_flood()
    {
        var services = new ServiceCollection().AddFloodJob<SendWelcome, Failing>("welcome", flood: "MarketData");

        var error = Assert.Throws<ArgumentException>(
            () => services.AddFloodJob<SendWelcome, Failing>("welcome", flood: "market-data"));

        Assert.Contains("already has the handler", error.Message);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Unit_test_can_give_a_handler_a_cancelled_job(bool isCancelled)
    {
        var context = TestMessageContext.Create("jobs", 1, isJobCancelled: isCancelled) with { Attempt = 2 };

        Assert.Equal(isCancelled, context.IsJobCancelled());
        Assert.Equal(isCancelled, context.Cancellation.IsCancellationRequested);
    }

    [Theory]
    [InlineData(null, 21), InlineData(2, 2)]
    public async Task Failing_job_is_dead_lettered_after_its_attempts(int? configured, int attempts)
    {
        var host = await StartAsync(services => services.AddFloodJob<SendWelcome, Failing>(
            "welcome", configured is null ? null : options => options with { MaxAttempts = configured }));

        var id = await JobsOf(host).EnqueueAsync(new SendWelcome(7));
        await host.Services.WhenFloodIdleAsync(skipBackoff: true, Eventually.DefaultTimeout);

        var letter = Assert.Single(await FloodOf(host).GroupDeadLetters("flood-job.welcome", "welcome").ListAsync());
        Assert.Equal((id, attempts), (letter.Message.Id, letter.Attempts));
    }

    [Theory]
    [InlineData("MessageId", "sequence", "flood.message-id = content")]
    [InlineData("Store:Path", "", "a store")]
    [InlineData("Topics:0", "flood-job.welcome: store = off", "a stored topic")]
    public async Task Flood_that_cannot_have_jobs_fails_the_start_with_and_without_the_handler(
        string key, string value, string need)
    {
        foreach (var register in new Action<IServiceCollection>[]
        {
            services => services.AddFloodJob<SendWelcome>("welcome"),
            services => services.AddFloodJob<SendWelcome, Handler<SendWelcome>>("welcome"),
        })
        {
            var error = await Record.ExceptionAsync(() => StartAsync(register, (key, value)));
            Assert.Contains($"The job 'welcome' needs {need}", error?.Message);
        }
    }

    [Fact]
    public async Task Unregistered_class_is_an_error_that_says_what_to_register()
    {
        var jobs = JobsOf(await StartAsync(_ => { }));

        foreach (var error in new[]
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => jobs.EnqueueAsync(new CloseAccount(7))),
            await Assert.ThrowsAsync<InvalidOperationException>(() => jobs.ScheduleAsync(new CloseAccount(7), default)),
        })
            Assert.Contains("services.AddFloodJob<CloseAccount, THandler>(\"NAME\")", error.Message);
        await Assert.ThrowsAsync<ArgumentNullException>(() => jobs.EnqueueAsync<CloseAccount>(null!));
    }

    [Fact]
    public async Task Named_flood_has_its_own_jobs_and_a_keyed_service()
    {
        var host = await StartAsync(
            services => services.AddFloodJob<SendWelcome, Handler<SendWelcome>>("welcome", flood: "mail"),
            ("Instances:Mail:Store:Path", Path.Combine(Folder, "mail.db")));
        var job = new SendWelcome(7);

        await ExpectAsync(
            (job, await host.Services.GetRequiredKeyedService<IFloodJobs>("mail").EnqueueAsync(job)),
            (job, await host.Services.GetRequiredKeyedService<IFloodJobs>("Mail").EnqueueAsync(job)));
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => JobsOf(host).EnqueueAsync(job));
        Assert.Contains("but in the flood 'mail'", error.Message);
    }

    private sealed class Failing : IFloodHandler<SendWelcome>
    {
        public Task HandleAsync(MessageContext<SendWelcome> context) => throw new IOException("No mail server.");
    }
}
