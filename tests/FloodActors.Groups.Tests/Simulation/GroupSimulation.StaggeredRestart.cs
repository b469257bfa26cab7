namespace FloodActors.Groups.Tests.Simulation;

/// <content>Injects <see cref="Faults.StaggeredRestart"/>, which allows no other fault at the same time.</content>
internal sealed partial class GroupSimulation
{
    /// <summary>The last member is back well before the others stop waiting for it.</summary>
    private const int MaxLateMs = 20_000;

    /// <summary>The node that alone knows what the group did last, while the others have no link to it.</summary>
    private SimNode? _lateNode;

    private bool _isRestartingInTurn;

    private bool HasEveryMemberAcknowledged => _consumers.All(node => node.Process is { Advertisement.IsActive: true });

    private void RestartInTurn()
    {
        if (_isRestartingInTurn || _consumers.Length < 2) return;
        _isRestartingInTurn = true;
        When(() => HasEveryMemberAcknowledged, () =>
        {
            for (var i = Has(Faults.Singleton) ? 0 : 20; i > 0; i--) PublishTimed(300);
            After(500, () =>
            {
                Producer.Store.Synced = Producer.Store.Log.Count;
                End(Producer.Process!);
                StopInTurn(0);
            });
        });
    }

    private void StopInTurn(int index)
    {
        var node = _consumers[index];
        if (index < _consumers.Length - 1)
        {
            Leave(node.Process!);
            When(() => node.Process is null, () => StopInTurn(index + 1));
            return;
        }
        After(Random.Next(1_000, 8_000), () =>
        {
            node.Side = 1;
            if (Random.Next(2) == 0) Leave(node.Process!);
            When(() => node.Process is not { IsLeaving: true }, () => StartInTurn(node));
        });
    }

    private void StartInTurn(SimNode last)
    {
        _lateNode = last;
        foreach (var node in _consumers[..^1]) After(Random.Next(1_000), () => Start(node));
        After(Random.Next(1_000, MaxLateMs), () =>
        {
            (_lateNode, last.Side) = (null, 0);
            Start(last);
            Start(Producer);
            After(SettleMs, () => _isRestartingInTurn = false);
        });
    }

    /// <summary>Runs an action when a condition holds, and leaves it the time for the restart's next step.</summary>
    private void When(Func<bool> condition, Action action)
    {
        Extend(MaxLateMs);
        Disturb(MaxLateMs);
        if (condition()) action();
        else After(100, () => When(condition, action));
    }
}
