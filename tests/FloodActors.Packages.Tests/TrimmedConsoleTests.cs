namespace FloodActors.Packages.Tests;

/// <summary>Publishes an application without ASP.NET Core, using <c>PublishTrimmed</c>, and runs it.</summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class TrimmedConsoleTests(NuGetFeedFixture packages)
{
    private const string Program = """
        using System.Text.Json.Serialization;
        using FloodActors;
        using FloodActors.Hosting;
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;

        using var first = await StartAsync("first", "");
        var system = (Akka.Actor.ExtendedActorSystem)first.Services.GetRequiredService<Akka.Actor.ActorSystem>();
        using var second = await StartAsync("second", $"127.0.0.1:{system.Provider.DefaultAddress.Port}");
        var handled = new TaskCompletionSource<Order>();
        await Orders(second).ConsumeAsync("billing", context => Task.FromResult(handled.TrySetResult(context.Value)));
        await Orders(first).PublishAsync(new Order(17, "Ann"));
        Console.WriteLine(await handled.Task.WaitAsync(TimeSpan.FromMinutes(2)));
        await second.StopAsync();
        await first.StopAsync();

        static FloodTopic<Order> Orders(IHost host) =>
            host.Services.GetRequiredService<Flood>().Topic("orders", OrderJson.Default.Order);

        static async Task<IHost> StartAsync(string name, string peers)
        {
            var builder = Host.CreateApplicationBuilder(
                ["--Flood:MessageId=sequence", $"--Flood:Store:Path={name}.db", $"--Flood:Peers={peers}"]);
            builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
            var host = builder.Build();
            await host.StartAsync();
            return host;
        }

        record Order(int Id, string Customer);

        [JsonSerializable(typeof(Order))]
        partial class OrderJson : JsonSerializerContext;
        """;

    [Fact]
    public async Task Trimmed_application_links_two_nodes_and_consumes_a_stored_message()
    {
        var folder = packages.NewFolder("trimmed-console");
        File.WriteAllText(Path.Combine(folder, "Program.cs"), Program);
        File.WriteAllText(Path.Combine(folder, "App.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <PublishTrimmed>true</PublishTrimmed>
                <DisableTransitiveFrameworkReferenceDownloads>true</DisableTransitiveFrameworkReferenceDownloads>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="FloodActors.Hosting" Version="{RepositoryLayout.Version}" />
                <PackageReference Include="FloodActors.Store" Version="{RepositoryLayout.Version}" />
                <PackageReference Include="Microsoft.Extensions.Hosting" Version="11.0.1" />
              </ItemGroup>
            </Project>
            """);

        var output = await packages.RunTrimmedAsync(folder);

        Assert.Contains("Order { Id = 17, Customer = Ann }", output, StringComparison.Ordinal);
    }
}
