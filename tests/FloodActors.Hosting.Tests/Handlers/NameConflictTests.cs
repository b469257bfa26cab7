using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the warning for two applications that give one name to different work.</summary>
public sealed class NameConflictTests : EventTypeTest
{
    private const string Conflict = "The applications 'Shop' and";

    [Fact]
    public async Task Group_that_other_applications_use_with_other_classes_causes_one_warning()
    {
        await StartAsync("Shop", Consume<Recorder<Paid>>);
        await StartAsync("Mail", Consume<Mailer>);
        await Log.ExpectAsync(Conflict);
        await StartAsync("Stock", Consume<Restocker>);
        await Log.ExpectAsync("The applications 'Stock' and");

        var warning = await SingleConflictAsync();
        Assert.Contains("'Mail' (node node-1) both use the name 'work'", warning);
        Assert.Contains("only a part of the topic 'events'", warning);
    }

    [Fact]
    public async Task Singleton_task_that_another_application_runs_with_another_class_causes_a_warning()
    {
        await StartAsync("Shop", services => services.AddFloodSingleton<DeleteCarts>("work"));
        await StartAsync("Mail", services => services.AddFloodSingleton<DeleteDrafts>("work"));

        var warning = await SingleConflictAsync();
        Assert.Contains($"only one of their singleton tasks runs. If {nameof(DeleteCarts)} does", warning);
    }

    [Fact]
    public async Task Function_and_actor_are_identified_by_their_classes()
    {
        var (shop, mail) = (await StartAsync("Shop", _ => { }), await StartAsync("Mail", _ => { }));
        var actor = Services.GetRequiredService<ActorSystem>().ActorOf<Acknowledger>();

        await using var first = await shop.Topic<Paid>("events").ConsumeAsync("work", actor);
        await using var second = await mail.Topic<Paid>("events").ConsumeAsync("work", _ => Task.CompletedTask);

        Assert.Contains($"If {nameof(Acknowledger)} does", await SingleConflictAsync());
        await Log.ExpectAsync($"If {nameof(NameConflictTests)} does");
    }

    [Fact]
    public async Task Applications_that_share_a_handler_class_cause_no_warning()
    {
        await StartAsync("Shop", Consume<Recorder<Paid>>);
        var worker = await StartAsync("Worker", services =>
        {
            Consume<Recorder<Paid>>(services);
            services.AddFloodConsumer<Recorder<Refunded>, Refunded>("events", "work");
        });

        await ExpectNoConflictAsync(worker);
    }

    [Fact]
    public async Task Application_that_renames_its_handler_class_causes_no_warning()
    {
        await StartAsync("Shop", Consume<Recorder<Paid>>);
        var updated = await StartAsync("Shop", Consume<Mailer>);

        await ExpectNoConflictAsync(updated);
    }

    [Fact]
    public async Task Tasks_of_the_library_and_equal_names_on_other_topics_cause_no_warning()
    {
        var shop = await StartAsync("Shop", Consume<Recorder<Paid>>);
        var mail = await StartAsync("Mail", services => services.AddFloodConsumer<Mailer, Paid>("mails", "work"));
        foreach (var flood in new[] { shop, mail })
            await flood.Topic<Paid>("events").ScheduleAsync(new Paid(1), DateTimeOffset.UtcNow.AddHours(1));

        await ExpectNoConflictAsync(mail, "flood-scheduler");
    }

    [Fact]
    public async Task Nodes_and_members_name_their_applications_also_on_a_node_without_a_member()
    {
        var shop = await StartAsync("Shop", Consume<Mailer>);
        var mail = await StartAsync("Mail\nforged", _ => { });

        foreach (var flood in new[] { shop, mail })
            await Eventually.HoldsAsync(
                async () => (await flood.GetGroupsAsync())
                        .Any(group => group is { Name: "work", Members: [{ Application: "Shop" }] })
                    && (await flood.NodesAsync()).OrderBy(node => node.Name).Select(node => node.Application)
                        .SequenceEqual(["Shop", @"Mail\u000Aforged"]),
                "the node knows both applications");
    }

    private static void Consume<THandler>(IServiceCollection services) where THandler : class, IFloodHandler<Paid> =>
        services.AddFloodConsumer<THandler, Paid>("events", "work");

    private Task<Flood> StartAsync(string application, Action<IServiceCollection> register) => StartAsync(services =>
    {
        services.Select(one => one.IsKeyedService ? null : one.ImplementationInstance).OfType<IHostEnvironment>()
            .First().ApplicationName = application;
        register(services);
    });

    private async Task<string> SingleConflictAsync()
    {
        await Log.ExpectAsync(Conflict);
        return Assert.Single(await WarningsAsync(Conflict));
    }

    /// <summary>Adds a real conflict. A member warns once, so an earlier warning would take its place.</summary>
    private async Task ExpectNoConflictAsync(Flood other, string name = "work")
    {
        await Eventually.Holds(
            () => other.GetLocalGroups().Any(
                group => group.Name == name && group is { State: GroupState.Active, Members.Count: 2 }),
            "the other member has joined");
        await StartAsync("Stock", Consume<Restocker>);
        await Log.ExpectAsync($"{Conflict} 'Stock'");
        Assert.All(await WarningsAsync(Conflict), warning => Assert.Contains($"{Conflict} 'Stock'", warning));
    }

    private sealed class Restocker : Mailer;

    private class Mailer : IFloodHandler<Paid>
    {
        public Task HandleAsync(MessageContext<Paid> context) => Task.CompletedTask;
    }

    private class DeleteCarts : IFloodSingleton
    {
        public Task RunAsync(SingletonContext context) => Task.Delay(Timeout.Infinite, context.Cancellation);
    }

    private sealed class DeleteDrafts : DeleteCarts;

    private sealed class Acknowledger : ReceiveActor
    {
        public Acknowledger() => ReceiveAny(_ => Sender.Tell(Akka.Done.Instance));
    }
}
