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
    public async Task Project_with_PublishAot_runs_on_the_ordinary_runtime()
    {
        var config = JsonNode.Parse(File.ReadAllText(Path.ChangeExtension(s_program, "runtimeconfig.json")))!;
        var switches = config["runtimeOptions"]!["configProperties"]!;
        switches["System.Runtime.CompilerServices.RuntimeFeature.IsDynamicCodeSupported"] = false;
        switches["System.Text.Json.JsonSerializer.IsReflectionEnabledByDefault"] = false;
        switches["Microsoft.Extensions.DependencyInjection.VerifyOpenGenericServiceTrimmability"] = true;
        var path = Path.Combine(Folder, "aot.runtimeconfig.json");
        File.WriteAllText(path, config.ToJsonString());

        var output = await Dotnet.RunAsync(
            Folder, packageCache: "", "dotnet", "exec", "--runtimeconfig", path, s_program, FirstDeliveryProgram.Name);
        Assert.Contains("Delivered hello; dynamic code: False", output);
    }
}
