using System.Runtime.CompilerServices;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Guides;

/// <summary>A worker service that delivers one message.</summary>
internal static class FirstDeliveryProgram
{
    public const string Name = "first-delivery";

    public static async Task Run()
    {
        var delivered = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = Host.CreateApplicationBuilder(["--Flood:Port=0", "--Flood:NodeName=worker"]);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"))
            .AddSingleton(delivered).AddFloodSubscriber<Handler, string>("greetings");
        using var host = builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<IFloodPublisher>().PublishAsync("greetings", "hello");

        Console.WriteLine($"Delivered {await delivered.Task}; dynamic code: {RuntimeFeature.IsDynamicCodeSupported}");
        await host.StopAsync();
    }

    private sealed class Handler(TaskCompletionSource<string> delivered) : IFloodHandler<string>
    {
        public Task HandleAsync(MessageContext<string> context) =>
            Task.FromResult(delivered.TrySetResult(context.Value));
    }
}
