using System.Reflection;
using Akka.Actor;

namespace FloodActors.Deployments;

/// <summary>Fails when the API gains a way to receive or send messages that the sample does not run.</summary>
public sealed class FormCoverageTests
{
    private static readonly string[] s_packages = ["", ".Cluster", ".Discovery", ".Hosting"];

    private static readonly string[] s_gatewayPackages =
        [".AspNetCore", ".FusionCache", ".PubSub", ".SignalR", ".Streams"];

    private static readonly Type[] s_deliveries =
    [
        typeof(FloodMessage), typeof(FloodEvent), typeof(TopicMessage<>), typeof(MessageContext<>),
    ];

    private static readonly string[] s_exempt =
    [
        // These read retained messages once, and do not subscribe.
        "Flood.ReadAsync", "FloodTopic`1.ReadAsync", "FloodLogFile.ReadAsync",
        // The actor is a node or the owner of a mailbox.
        "Flood.ConnectAsync", "Flood.OfAsync", "FloodMailbox.Create", "Queue.CleanUp", "Queue.Enqueue",
        // These only frame values or read settings.
        "JsonDoubleLine.Create", "JsonDoubleLine.For", "JsonMapping.BytesAsBase64", "FloodStreamsSettings.Read",
        "FloodStreamsSettings.DefaultConfig", "FloodPubSub.DefaultConfig",
        // These take the callbacks of Flood.Start, which is drawn.
        "FloodActor.Props", "DiscoveredFlood.Start",
        // This receives only its own occurrences, which no sender can publish. RecurringJobProcessTests deploys it.
        "FloodRecurringJobHosting.AddFloodRecurringJob",
        // This only chooses the topic and the options of AddFloodConsumer, which is drawn.
        "FloodJobHosting.AddFloodJob",
    ];

    private static readonly List<Flow> s_drawn = [.. Scenario.Sample().SelectMany(one => one.Workload.Flows)];

    private static readonly List<ReceivingForm> s_gateways =
        [.. Scenario.Sample().SelectMany(one => one.Workload.Gateways).Select(flow => flow.Form)];

    [Fact]
    public void Every_public_receiving_method_is_called_by_a_drawn_form() =>
        AssertCalled(s_packages, Receives, s_drawn.Select(flow => flow.Form.Call), atLeast: 16);

    [Fact]
    public void Every_public_sending_method_is_called_by_a_drawn_form() =>
        AssertCalled(s_packages, Sends, s_drawn.Select(flow => flow.Sender.Send), atLeast: 11);

    [Fact]
    public void Every_entry_point_of_streams_HTTP_and_adapters_is_called_by_a_drawn_gateway() =>
        AssertCalled(s_gatewayPackages, method => method.IsStatic, s_gateways.Select(one => one.Call), atLeast: 12);

    [Fact]
    public void Sample_draws_every_gateway() => Assert.Empty(Gateways.All.Except(s_gateways));

    private static void AssertCalled(
        string[] packages, Func<MethodInfo, bool> isWanted, IEnumerable<Delegate> forms, int atLeast)
    {
        var called = forms.Distinct().SelectMany(form => MethodBodyReader.CalleesOf(form.Method)).ToList();
        var methods = packages.SelectMany(package => Assembly.Load($"FloodActors{package}").ExportedTypes)
            .SelectMany(type => type.GetTypeInfo().DeclaredMethods)
            .Where(method => method is { IsPublic: true, IsSpecialName: false, Name: not nameof(Equals) })
            .Where(method => isWanted(method) && !s_exempt.Contains($"{method.DeclaringType!.Name}.{method.Name}"))
            .ToList();

        var uncalled = methods.Where(method => !called.Any(method.HasSameMetadataDefinitionAs))
            .Select(method => $"{method.DeclaringType}: {method}").ToList();
        Assert.True(uncalled.Count == 0, $"Add a form that calls:\n{string.Join('\n', uncalled)}");
        Assert.InRange(methods.Count, atLeast, int.MaxValue);
    }

    private static bool Sends(MethodInfo method) =>
        method.Name.StartsWith("Append") || method.Name.StartsWith("Publish") || method.Name.StartsWith("Send");

    /// <summary>Returns true if the method takes a handler or an actor, or returns a stream of messages.</summary>
    private static bool Receives(MethodInfo method) =>
        method.GetGenericArguments().Any(type => type.Name is "THandler" or "TActor")
        || (method.ReturnType.Name is "IAsyncEnumerable`1" or "IObservable`1" or "ChannelReader`1"
            && HasDelivery(method.ReturnType))
        || method.GetParameters().Select(parameter => parameter.ParameterType).Any(type =>
            type == typeof(IActorRef) || type == typeof(FloodCallbacks)
            || (type.IsSubclassOf(typeof(Delegate)) && HasDelivery(type)));

    private static bool HasDelivery(Type type) =>
        s_deliveries.Contains(type.IsGenericType ? type.GetGenericTypeDefinition() : type)
        || type.GenericTypeArguments.Any(HasDelivery);
}
