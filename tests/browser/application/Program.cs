// An application with MapFlood, which proxy.test.mjs runs behind nginx. Arguments: --urls URL --name NODE_NAME.
// With --store FILE, it also runs the consumers that groups.test.mjs operates, or with --large true as well, creates
// the data for large.test.mjs, or with --incident true, that for incident.test.mjs.
// With --reminders true, it creates the data for lists.test.mjs.
// With --recurring true, it runs the jobs of recurring.test.mjs.
// With --jobs true, it runs those of jobs.test.mjs.
// With --tutorial true, it is the tutorial's service instead.
using Akka.Hosting;
using FloodActors;
using FloodActors.AspNetCore;
using FloodActors.Hosting;
using FloodActors.Jobs;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

var builder = WebApplication.CreateSlimBuilder(args);
builder.Logging.ClearProviders();
var store = builder.Configuration["store"];
var isIncident = builder.Configuration["incident"] is not null;
var hasReminders = builder.Configuration["reminders"] is not null;
var hasRecurringJobs = builder.Configuration["recurring"] is not null;
var hasJobs = builder.Configuration["jobs"] is not null;
var app = builder.Configuration["tutorial"] is null ? Build() : TutorialService.Build(builder);
var incident = isIncident ? new Incident(app) : null;
await app.StartAsync();
var node = app.Services.GetRequiredService<Flood>();
if (builder.Configuration["large"] is not null) await LargeData.CreateAsync(node);
else if (incident is not null) await incident.StartAsync(node);
else if (hasReminders) await Reminders.StartAsync(node);
else if (hasJobs) await Exports.StartAsync(app.Services, node);
else if (store is not null && !hasRecurringJobs) await Consumers.StartAsync(node);
Console.WriteLine(app.Urls.Single());
await app.WaitForShutdownAsync();

WebApplication Build()
{
    builder.Services.AddAkka("application", akka => akka
        .AddHocon(
            """
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """,
            HoconAddMode.Prepend)
        .WithFlood(flood =>
        {
            flood.AdminSocket = false;
            flood.Configure = settings => settings with
            {
                NodeName = builder.Configuration["name"]!,
                StorePath = store ?? "",
                MessageId = store is null || isIncident || hasReminders || hasRecurringJobs || hasJobs
                    ? MessageIdMode.Content : MessageIdMode.Sequence,
            };
        }));
    builder.Services.AddFlood();
    if (hasRecurringJobs) RecurringJobs.AddTo(builder.Services);
    if (hasJobs) Exports.AddTo(builder.Services);
    var web = builder.Build();
    web.MapFlood("/flood", options => options.MaxFollowers = store is null ? 1 : 8).AllowAnonymous();
    if (hasRecurringJobs) web.MapPost("/wipe/off", (IFloodRecurringJobs jobs) => jobs.TurnOffAsync("wipe"));
    return web;
}
