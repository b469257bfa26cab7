using FloodActors.Queries;

namespace FloodActors.Groups.Tests;

/// <summary>Runs a responder's queue in virtual time. Times are in milliseconds.</summary>
public sealed class QueryWaitPolicyTests
{
    private const int Concurrency = 100;
    private const int RoundTripMs = 50;

    private readonly QueryWaitPolicy _policy;
    private readonly PriorityQueue<Action, double> _events = new();
    private readonly LinkedList<Query> _waiting = [];
    private readonly List<Query> _answered = [];
    private readonly List<double> _refusedAfter = [];
    private readonly Random _random = new(1);
    private int _running;
    private double _now;

    public QueryWaitPolicyTests() => _policy = new(Concurrency, () => _now);

    public static TheoryData<double, int, int, int> Loads
    {
        get
        {
            TheoryData<double, int, int, int> rows = [];
            foreach (var load in (double[])[0.8, 1.3, 10])
            {
                rows.Add(load, 1000, 1000, 3000);
                rows.Add(load, 0, 2000, 3000);
                rows.Add(load, 900, 1100, 1500);
                rows.Add(load, 500, 1500, 10_000);
            }
            return rows;
        }
    }

    [Theory, MemberData(nameof(Loads))]
    public void Responder_delivers_its_capacity_and_refuses_the_excess_early(
        double load, int minCallMs, int maxCallMs, int timeoutMs)
    {
        const int DurationMs = 60_000, Capacity = Concurrency * DurationMs / 1000;
        var count = (int)(load * Capacity);
        for (var i = 0; i < count; i++)
            Ask(new(_random.NextDouble() * DurationMs, _random.Next(minCallMs, maxCallMs), timeoutMs));

        Run();

        Assert.InRange(_answered.Count, load < 1 ? count : 0.9 * Capacity, count);
        if (load > 1) Assert.InRange(_refusedAfter.Order().ElementAt(_refusedAfter.Count / 2), 0, timeoutMs * 0.6);
    }

    [Theory, InlineData(300, 0), InlineData(1000, 700)]
    public void Burst_is_answered_as_far_as_it_fits_its_timeout_also_after_an_overload(int count, int excess)
    {
        for (var i = 0; i < 2 * count; i++) Ask(new(At: i < count ? 0 : 10_000, CallMs: 1000, TimeoutMs: 3100));

        Run();

        Assert.Equal((600, 2 * excess), (_answered.Count, _refusedAfter.Count));
    }

    [Fact]
    public void Standing_queue_that_meets_its_timeouts_is_answered_beside_an_impatient_caller()
    {
        for (var i = 0; i < 3000; i++) Ask(new(At: Math.Max(0, i - 300) * 10, CallMs: 1000, TimeoutMs: 4500));
        for (var i = 1; i <= 20; i++) Ask(new(At: i * 1000, CallMs: 1000, TimeoutMs: 1500));

        Run();

        Assert.Equal((3000, 20), (_answered.Count, _refusedAfter.Count));
    }

    [Theory, InlineData(0), InlineData(200), InlineData(300)]
    public void Cold_start_or_stall_within_the_timeout_fails_no_query(int firstSlow)
    {
        for (var i = 0; i < 2000; i++)
            Ask(new(At: i * 2, CallMs: i >= firstSlow && i < firstSlow + Concurrency ? 2500 : 1, TimeoutMs: 3000));

        Run();

        Assert.Equal(2000, _answered.Count);
    }

    [Fact]
    public void Responder_that_was_slower_than_the_timeout_is_still_called_and_recovers()
    {
        for (var i = 0; i < 1000; i++) Ask(new(At: i * 20, CallMs: 5000, TimeoutMs: 3000));
        for (var i = 0; i < 1000; i++) Ask(new(At: 40_000, CallMs: 200, TimeoutMs: 3000));

        Run();

        Assert.Equal(1000, _answered.Count);
    }

    [Fact]
    public void Rare_slow_call_that_misses_its_timeout_fails_no_other_query()
    {
        for (var i = 0; i < 2400; i++) Ask(new(At: i / 300 * 2400, CallMs: i % 150 == 0 ? 2500 : 700, TimeoutMs: 3000));

        Run();

        Assert.Equal(2400 - 16, _answered.Count(query => query.CallMs == 700));
        Assert.NotEqual(2400, _answered.Count);
    }

    [Fact]
    public void Standing_queue_is_answered_again_five_timeouts_after_a_spike()
    {
        for (var i = 0; i < 220; i++) AskInLoop();
        for (var i = 0; i < 250; i++) Ask(new(At: 4000, CallMs: 1000, TimeoutMs: 3000));
        var refusedEarly = 0;
        _events.Enqueue(() => refusedEarly = _refusedAfter.Count, 25_000);

        Run();

        Assert.NotEqual(0, refusedEarly);
        Assert.Equal(refusedEarly, _refusedAfter.Count);

        void AskInLoop()
        {
            if (_now < 90_000) Ask(new(_now, _random.Next(800, 1200), TimeoutMs: 3000, OnEnded: AskInLoop));
        }
    }

    private void Ask(Query query) => _events.Enqueue(() => Wait(_waiting.AddLast(query)), query.At);

    private void Wait(LinkedListNode<Query> entry)
    {
        if (entry.List is null) return;
        var limit = entry.Value.At + _policy.MaxWaitMs(entry.Value.TimeoutMs);
        if (_now < limit) _events.Enqueue(() => Wait(entry), limit);
        else Expire(entry);
    }

    private void Expire(LinkedListNode<Query> entry)
    {
        _waiting.Remove(entry);
        _policy.OnRefused(_now - entry.Value.At, entry.Value.TimeoutMs);
        _refusedAfter.Add(_now - entry.Value.At);
        entry.Value.OnEnded?.Invoke();
    }

    private void Run()
    {
        while (_events.TryDequeue(out var next, out _now))
        {
            next();
            while (_running < Concurrency && _waiting.First is { Value: var query } first)
            {
                if (_policy.TryStart(_now - query.At, query.TimeoutMs)) Start(query, _now - query.At);
                else Expire(first);
            }
        }
    }

    private void Start(Query query, double waitedMs)
    {
        _waiting.RemoveFirst();
        _running++;
        _events.Enqueue(
            () =>
            {
                _running--;
                _policy.OnFinished(waitedMs, query.CallMs, query.TimeoutMs);
                if (_now - query.At + RoundTripMs < query.TimeoutMs) _answered.Add(query);
                query.OnEnded?.Invoke();
            },
            _now + query.CallMs);
    }

    private sealed record Query(double At, int CallMs, int TimeoutMs, Action? OnEnded = null);
}
