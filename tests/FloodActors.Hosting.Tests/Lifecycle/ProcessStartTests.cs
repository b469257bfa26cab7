using System.Text.Json.Nodes;
using FloodActors.Compatibility;
using FloodActors.Sections;
using Guides;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests what the start of a node needs from its process.</summary>
public sealed class ProcessStartTests : InFolder
{
    private static readonly string s_program = typeof(FirstDeliveryProgram).Assembly.Location;

    [Fact]
    public async Task Worker_service_loads_no_assembly_of_ASP_NET_Core()
    {
        var output = await RunAsync();
        Assert.Contains("Loaded FloodActors.Hosting,", output);
        Assert.DoesNotContain("Loaded Microsoft.AspNetCore", output);
    }

    [Fact]
    public async Task Project_with_PublishAot_runs_on_the_ordinary_runtime()
    {
        var config = JsonNode.Parse(File.ReadAllText(Path.ChangeExtension(s_program, "runtimeconfig.json")))!;
        var switches = config["runtimeOptions"]!["configProperties"]!;
        switches["System.Runtime.CompilerServices.RuntimeFeature.IsDynamicCodeSupported"] = false;
        switches["System.Text.Json.JsonSerializer.IsReflectionEnabledByDefault"] = false;
        switches["Microsoft.Extensions.DependencyInjection.VerifyOpenGenericServiceTrimmability"] = true;
        var path = Path.Combine(Folder, "aot.runtimeconfig.json");
        File.WriteAllText(path, config.ToJsonString());

        Assert.Contains("Delivered hello; dynamic code: False", await RunAsync("--runtimeconfig", path));
    }

    [Fact]
    public void Runtime_without_a_JIT_compiler_is_refused_with_the_remedy() => Assert.Contains(
        "Remove PublishAot",
        Assert.Throws<FloodConfigurationException>(
            () => NativeAotCheck.Run(supportsDynamicCode: false, jitCompiledMethods: 0)).Message);

    private Task<string> RunAsync(params string[] options) =>
        Dotnet.RunAsync(Folder, packageCache: "", "dotnet", ["exec", .. options, s_program, FirstDeliveryProgram.Name]);
}
