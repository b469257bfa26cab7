using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Deployments;

/// <summary>The properties of a form that decide where it can run and what it is promised.</summary>
[Flags]
internal enum Traits
{
    None = 0,

    /// <summary>A restart may cost the subscriber messages, if it is told.</summary>
    MayBeTold = 1,

    /// <summary>The form receives all messages, including those without a topic.</summary>
    AllTopics = 2,

    /// <summary>The form cannot receive notices, so a warning counts as one.</summary>
    WarningOnly = 4,

    /// <summary>The subscriber is an actor that does not reply, so the node knows its progress by the batch.</summary>
    Batched = 8,

    /// <summary>A host drains and stops the subscription before the node leaves.</summary>
    StoppedByHost = 16,

    /// <summary>Routees share the messages by publisher. They run concurrently, and resume at the slowest.</summary>
    Pooled = 32,

    /// <summary>
    /// The form is an adapter. It receives only while it is connected, skips messages from before its node's start, and
    /// keeps each publisher's order instead of causal order.
    /// </summary>
    Live = 64,

    /// <summary>The form does not show <see cref="FloodMessage.IsLate"/>.</summary>
    HidesLate = 128,
}

/// <summary>One way to receive messages. <see cref="Call"/> is its call of the public API.</summary>
internal abstract record ReceivingForm(string Name, Delegate Call, Traits Traits)
{
    public Consumption Consumption { get; init; }

    public sealed override string ToString() => Name;
}

/// <summary>A form that subscribes on a running node.</summary>
internal sealed record Called(string Name, Func<Receiver, Task> Subscribe, Traits Traits = Traits.None)
    : ReceivingForm(Name, Subscribe, Traits);

/// <summary>A handler class, which the host subscribes.</summary>
internal sealed record Registered(string Name, Action<IServiceCollection, Receiver> Register)
    : ReceivingForm(Name, Register, Traits.None);

/// <summary>An actor that Akka.Hosting subscribes.</summary>
internal sealed record Configured(string Name, Action<AkkaConfigurationBuilder, Receiver> Configure)
    : ReceivingForm(Name, Configure, Traits.None);

/// <summary>A stream, the HTTP API or an adapter, through which the application both receives and sends.</summary>
internal sealed record Gateway(string Name, Func<GatewayClient, Task> Open, Traits Traits)
    : ReceivingForm(Name, Open, Traits)
{
    public bool HasHeaders { get; init; }

    /// <summary>Part of the warning that the gateway logs instead of a notice.</summary>
    public string? LossWarning { get; init; }
}

/// <summary>The callbacks with which a node starts.</summary>
internal sealed record StartCallbacks() : ReceivingForm(
    "Start(callbacks)", PlainSystem.StartFlood, Traits.AllTopics | Traits.MayBeTold);
