using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Hosting;
using FloodActors;
using FloodActors.AspNetCore;
using FloodActors.EntityFrameworkCore;
using FloodActors.FusionCache;
using FloodActors.Hosting;
using FloodActors.Jobs;
using FloodActors.PubSub;
using FloodActors.Streams;
using Microsoft.AspNetCore.SignalR;
using Microsoft.EntityFrameworkCore;
using ZiggyCreatures.Caching.Fusion;

// A web service with handler classes, and an Akka.Hosting application that links to it.
await using var web = await StartWebServiceAsync();
var flood = web.Services.GetRequiredService<Flood>();
var system = (ExtendedActorSystem)web.Services.GetRequiredService<ActorSystem>();
using var worker = await StartWorkerAsync($"127.0.0.1:{system.Provider.DefaultAddress.Port}");
var publisher = web.Services.GetRequiredService<IFloodPublisher>();

await Journal.CheckAsync("handlers", async () =>
{
    await publisher.PublishAsync("orders", new Order(17, "Ann"));
    await Journal.ExpectAsync("subscriber 17", "consumer 17", "publish filter", "handler filter", "singleton");
    await Journal.ExpectAsync("actor Order { Id = 17, Customer = Ann }");
});
await Journal.CheckAsync("scheduling", async () =>
{
    await publisher.ScheduleAsync("orders", new Order(18, "Bob"), DateTimeOffset.UtcNow.AddMilliseconds(200));
    await Journal.ExpectAsync("consumer 18");
});
await Journal.CheckAsync("job", async () =>
{
    await using var scope = web.Services.CreateAsyncScope();
    var direct = await web.Services.GetRequiredService<IFloodJobs>().EnqueueAsync(new Export(1));
    var saved = await scope.ServiceProvider.GetRequiredService<IFloodJobOutbox>().EnqueueAsync(new Export(2));
    await scope.ServiceProvider.GetRequiredService<Shop>().SaveChangesAsync();
    await Journal.ExpectAsync($"export 1 {direct}", $"export 2 {saved}");
});
await Journal.CheckAsync("recurring job", async () =>
{
    await Journal.ExpectAsync("recurring report");
    await flood.PauseGroupAsync("report");
});
await Journal.CheckAsync("pause", async () =>
{
    await flood.PauseGroupAsync("billing");
    await publisher.PublishAsync("orders", new Order(19, "Cy"));
    await web.Services.WhenFloodIdleAsync(Journal.Timeout);
    Journal.Require(!Journal.Has("consumer 19"));
    await flood.ResumeGroupAsync("billing");
    await Journal.ExpectAsync("consumer 19");
});
await Journal.CheckAsync("group administration", async () =>
{
    await using (await flood.Topic<Order>("returns").ConsumeAsync("refunds", _ => Journal.Add("refund")))
    {
        await publisher.PublishAsync("returns", new Order(1, "Ann"));
        await Journal.ExpectAsync("refund");
    }
    while (!await flood.Store.DeleteSubscriptionAsync("$group:refunds", "returns")) await Task.Delay(50);
});
await Journal.CheckAsync("outbox", async () =>
{
    await using var scope = web.Services.CreateAsyncScope();
    await scope.ServiceProvider.GetRequiredService<IFloodOutbox>().PublishAsync("orders", new Order(20, "Di"));
    await scope.ServiceProvider.GetRequiredService<Shop>().SaveChangesAsync();
    await Journal.ExpectAsync("consumer 20");
    await Journal.ExpectAsync("step 20");
});
await Journal.CheckAsync("map", async () =>
{
    var map = web.Services.GetRequiredService<IFloodMap<Order>>();
    await map.SetAsync("Ann", new Order(17, "Ann"));
    Journal.Require(await map.GetValueOrDefaultAsync("Ann") == new Order(17, "Ann"));
});
await Journal.CheckAsync("backplanes", async () =>
{
    var hub = web.Services.GetRequiredService<IHubContext<Chat>>();
    await hub.Clients.All.SendAsync("greet", "hello");
    await hub.Groups.AddToGroupAsync("unknown-connection", "guests");
    foreach (var name in new[] { "invalidation", "backplane" })
        await web.Services.GetRequiredService<IFusionCacheProvider>().GetCache(name).SetAsync("key", 1);
});
await Journal.CheckAsync("mediator", async () =>
{
    var actors = worker.Services.GetRequiredService<ActorRegistry>();
    await actors.Get<DistributedPubSub>().Ask<SubscribeAck>(new Subscribe("news", actors.Get<Shipping>()));
    actors.Get<DistributedPubSub>().Tell(new Publish("news", "headline"));
    await Journal.ExpectAsync("headline");
});
await Journal.CheckAsync("text as JSON", async () =>
    Journal.Require((await AppendAsync(FloodPayload.Text("hello"))).AsJson().GetString() == "hello"));
await Journal.CheckAsync("bytes as JSON", async () => Journal.Require(
    $"{JsonMapping.BytesAsBase64().ToJson(await AppendAsync(FloodPayload.Bytes(new byte[3])))}".Contains("AAAA")));
await Journal.CheckAsync("forwarded event", async () =>
{
    var received = new MessageReceived(await AppendAsync(FloodPayload.Text("forwarded")));
    var serialization = worker.Services.GetRequiredService<ActorSystem>().Serialization;
    var serializer = serialization.FindSerializerFor(received);
    var copy = serialization.Deserialize(serializer.ToBinary(received), serializer.Identifier, nameof(MessageReceived));
    Journal.Require(((MessageReceived)copy).Message.AsText() == "forwarded");
});
await Journal.CheckAsync("HTTP", async () =>
{
    using var http = new HttpClient { BaseAddress = new Uri(web.Urls.Single()) };
    foreach (var route in "node peers data stats nodes subscribers topics groups scheduled recurring maps".Split(' '))
        await http.GetStringAsync($"flood/api/{route}");
    await http.GetStringAsync("health");
    Journal.Require(await http.GetStringAsync("answers") == """{"web (host:1)":"yes"}""");
});

await worker.StopAsync();
await web.StopAsync();
Console.WriteLine("The service has stopped.");

async Task<FloodMessage> AppendAsync(FloodPayload payload)
{
    await flood.AppendAsync(payload, DurabilityLevel.OnDisk);
    return await flood.ReadAsync().LastAsync(message => message.Topic is null);
}

static async Task<WebApplication> StartWebServiceAsync()
{
    var builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0", "--Flood:Store:Path=web.db"]);
    builder.Logging.SetMinimumLevel(LogLevel.Warning);
    var services = builder.Services;
    services.AddFloodNode(builder.Configuration.GetSection("Flood"))
        .AddSingleton(FloodCodec.Json(ShopJson.Default.Order))
        .AddFloodSubscriber<Subscriber, Order>("orders")
        .AddFloodConsumer<Consumer, Order>("orders", "billing")
        .AddFloodSingleton<Reminder>("reminders")
        .AddFloodRecurringJob<Report>("report", "* * * * * *", new() { TimeZone = "Europe/Berlin" })
        .AddSingleton(FloodCodec.Json(ShopJson.Default.Export))
        .AddFloodJob<Export, Exporter>("export")
        .AddFloodPublishFilter<PublishFilter>()
        .AddScoped<IFloodHandlerFilter, HandlerFilter>()
        .AddFloodMap<Order>("last-orders")
        .AddDbContext<Shop>(options => options.UseSqlite("Data Source=shop.db"))
        .AddFloodOutbox<Shop>(new() { KeepUntilFinished = true })
        .AddFloodInbox()
        .AddFloodConsumer<StepConsumer, Order>("orders", "steps")
        .ConfigureHttpJsonOptions(json => json.SerializerOptions.TypeInfoResolverChain.Add(ShopJson.Default))
        .AddHealthChecks();
    services.AddSignalR().AddFloodBackplane()
        .AddJsonProtocol(json => json.PayloadSerializerOptions.TypeInfoResolverChain.Add(ShopJson.Default));
    services.AddFusionCache("invalidation").WithFloodInvalidation();
    services.AddFusionCache("backplane").WithFloodBackplane();
    services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddFloodInstrumentation())
        .WithTracing(traces => traces.AddFloodInstrumentation());

    var app = builder.Build();
    app.MapFlood().AllowAnonymous();
    app.MapHealthChecks("/health");
    app.MapGet("/answers", () => new Dictionary<FloodNode, string> { [new("host:1", "web")] = "yes" });
    await using (var scope = app.Services.CreateAsyncScope())
        await scope.ServiceProvider.GetRequiredService<Shop>().Database.EnsureCreatedAsync();
    await app.StartAsync();
    return app;
}

static async Task<IHost> StartWorkerAsync(string peer)
{
    var hocon = $$"""
        akka { loglevel = WARNING, actor.provider = cluster }
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.discovery.config.services.prices.endpoints = []
        flood.instances.orders {
          store.path = "worker.db"
          peers = ["akka.tcp://flood@{{peer}}/system/flood"]
        }
        flood.instances.prices.discovery { method = config, service-name = prices }
        """;
    var builder = Host.CreateEmptyApplicationBuilder(null);
    builder.Services.AddAkka("flood", (akka, provider) => akka
        .AddHocon(hocon, HoconAddMode.Prepend)
        .WithClusteredFlood(provider)
        .WithFloodPubSub()
        .WithFlood<Order>(options => options.Name = "orders")
        .WithDiscoveredFlood<Shop>(options => options.Name = "prices")
        .WithActors((system, actors) => actors.Register<Shipping>(system.ActorOf(Props.Create(() => new Shipping()))))
        .WithFloodConsumer<Shipping, Order>("orders", "shipping", null, ShopJson.Default.Order, "orders")).AddFlood();
    var host = builder.Build();
    await host.StartAsync();
    var cluster = Akka.Cluster.Cluster.Get(host.Services.GetRequiredService<ActorSystem>());
    await cluster.JoinAsync(cluster.SelfAddress);
    return host;
}
