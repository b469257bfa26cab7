using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace FloodActors.Groups.Tests;

/// <summary>Tests when <c>WhenFloodIdleAsync</c> skips the backoff of a failing handler.</summary>
public sealed class SkipBackoffTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly RetryBackoff Hourly = new() { Initial = Hour, Max = Hour };

    private readonly FakeTimeProvider _clock = new();
    private readonly FailingHandler _handler = new();

    [Theory]
    [InlineData(true, false), InlineData(false, false), InlineData(false, true)]
    public async Task Skipping_the_backoff_leads_through_all_attempts_to_the_dead_letter(bool isGroup, bool cancels)
    {
        if (cancels) _handler.Error = _ => new TaskCanceledException();
        using var host = await StartAsync(isGroup, 21, Hourly);
        await PublishAsync(host);

        await host.Services.WhenFloodIdleAsync(skipBackoff: true, Eventually.DefaultTimeout);

        var flood = host.Services.GetRequiredService<Flood>();
        var queue = isGroup ? flood.GroupDeadLetters("jobs", "work") : flood.Store.DeadLetters("work", "jobs");
        Assert.Equal((21, 21), (_handler.Calls, Assert.Single(await queue.ListAsync()).Attempts));
    }

    [Fact]
    public async Task Skipping_the_backoff_ends_the_pause_after_many_failures()
    {
        const int Jobs = 40;
        using var host = await StartAsync(isGroup: true, 3, Hourly);
        for (var i = 0; i < Jobs; i++) await PublishAsync(host);

        await host.Services.WhenFloodIdleAsync(skipBackoff: true, Eventually.DefaultTimeout);

        var queue = host.Services.GetRequiredService<Flood>().GroupDeadLetters("jobs", "work");
        Assert.Equal((3 * Jobs, Jobs), (_handler.Calls, (await queue.ListAsync()).Count));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Ordinary_wait_skips_no_backoff_however_far_the_clock_has_advanced(bool isGroup)
    {
        using var host = await StartAsync(isGroup, 5, Hourly);
        await PublishAsync(host);
        await Eventually.Holds(() => _handler.Calls > 0, "the first attempt fails");
        _clock.Advance(100 * Hour);

        var error = await Assert.ThrowsAsync<TimeoutException>(
            () => host.Services.WhenFloodIdleAsync(TimeSpan.FromMilliseconds(300)));

        Assert.Contains("skipBackoff", error.Message, StringComparison.Ordinal);
        Assert.Equal(1, _handler.Calls);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Skipped_backoff_does_not_shorten_a_later_requested_delay(bool isGroup)
    {
        _handler.Error = attempt => attempt == 1 ? new TimeoutException() : new RetryAfterException(Hour);
        using var host = await StartAsync(isGroup, 5, Hourly);
        await PublishAsync(host);

        await host.Services.WhenFloodIdleAsync(skipBackoff: true, Eventually.DefaultTimeout);

        Assert.Equal(2, _handler.Calls);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Backoff_also_ends_in_real_time_while_the_clock_stands_still(bool isGroup)
    {
        using var host = await StartAsync(isGroup, 3, RetryBackoff.Default);
        await PublishAsync(host);

        await host.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);

        Assert.Equal(3, _handler.Calls);
    }

    [Fact]
    public void Delays_add_up_to_what_the_manual_says()
    {
        var tutorial = new RetryBackoff { Initial = TimeSpan.FromSeconds(1), Max = TimeSpan.FromMinutes(5) };
        var defaults = new ConsumerOptions<int>();
        Assert.Equal(51, (int)SecondsOf(defaults.Backoff, defaults.MaxAttempts!.Value));
        Assert.Equal(63, (int)SecondsOf(tutorial, 21) / 60);

        static double SecondsOf(RetryBackoff backoff, int attempts) =>
            Enumerable.Range(1, attempts - 1).Sum(failures => backoff.DelayAfter(failures).TotalSeconds);
    }

    private static Task<MessageId> PublishAsync(IHost host) =>
        host.Services.GetRequiredService<IFloodPublisher>().PublishAsync("jobs", 1);

    private async Task<IHost> StartAsync(bool isGroup, int attempts, RetryBackoff backoff)
    {
        var builder = TestHostBuilder.Create();
        builder.Services.AddSingleton<TimeProvider>(_clock).AddSingleton(_handler)
            .AddFloodNode(new ConfigurationBuilder().AddCommandLine(["Isolated=true", "Store:Path=x.db"]).Build());
        if (isGroup)
            builder.Services.AddFloodConsumer<FailingHandler, int>(
                "jobs", "work", new() { MaxAttempts = attempts, Backoff = backoff });
        else
            builder.Services.AddFloodSubscriber<FailingHandler, int>(
                "jobs",
                new()
                {
                    DurableName = "work", MaxAttempts = attempts, Backoff = backoff,
                    RetryDeadLettersAfterSuccess = false,
                });
        return await builder.BuildAndStartAsync();
    }

    private sealed class FailingHandler : IFloodHandler<int>
    {
        private int _calls;

        public int Calls => Volatile.Read(ref _calls);

        public Func<int, Exception> Error { get; set; } = _ => new TimeoutException("The gateway is down.");

        public Task HandleAsync(MessageContext<int> context) => throw Error(Interlocked.Increment(ref _calls));
    }
}
