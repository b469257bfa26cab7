using System.Diagnostics;

namespace FloodActors.Docs.Tests;

/// <summary>
/// The folder in which the tutorial's projects are built and run. They use this test's assemblies in place of the
/// packages, because restoring and building each step with the SDK would take minutes.
/// </summary>
internal sealed class TutorialWorkspace : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly string _bin;

    public TutorialWorkspace()
    {
        _bin = Directory.CreateDirectory(_folder.PathOf("bin")).FullName;
        foreach (var entry in Directory.GetFileSystemEntries(AppContext.BaseDirectory))
            File.CreateSymbolicLink(Path.Combine(_bin, Path.GetFileName(entry)), entry);
    }

    public void WriteSettings(string json) =>
        File.WriteAllText(_folder.PathOf("appsettings.json"), json);

    public void BuildService(string program, string name = "Orders") => Build(name, [program, ExampleCompiler.WebSdk]);

    /// <summary>Builds a program that runs the test, with the implicit usings of <c>dotnet new xunit</c>.</summary>
    public void BuildTest(string test) => Build("Orders.Tests", [test, """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading.Tasks;
        global using Xunit;

        static class Runner
        {
            static Task Main()
            {
                System.Reflection.Assembly.LoadFrom("bin/Orders.dll"); // The copied deps.json does not list it.
                return (Task)typeof(OrderTests).GetMethods()
                    .Single(method => method.IsDefined(typeof(FactAttribute), false)).Invoke(new OrderTests(), null)!;
            }
        }
        """], Path.Combine(_bin, "Orders.dll"));

    /// <summary>Starts a shell command in the folder.</summary>
    public TutorialTerminal Start(string command) => new(new ProcessStartInfo("sh", ["-c", $"exec {command}"])
    {
        WorkingDirectory = _folder.Path,
        Environment =
        {
            ["ASPNETCORE_ENVIRONMENT"] = "Development", // as in the template's launchSettings.json
            ["ASPNETCORE_TEST_CONTENTROOT_ORDERS"] = _folder.Path,
            ["XDG_DATA_HOME"] = _folder.Path, // hides the machine's other nodes from the flood command
            ["XDG_CONFIG_HOME"] = _folder.Path,
            ["no_proxy"] = "localhost",
        },
    });

    public void Dispose() => _folder.Dispose();

    private void Build(string name, string[] sources, params string[] references)
    {
        File.WriteAllBytes(Path.Combine(_bin, $"{name}.dll"), ExampleCompiler.Compile(name, sources, references));
        foreach (var extension in new[] { "deps.json", "runtimeconfig.json" })
            File.Copy(
                Path.ChangeExtension(typeof(TutorialWorkspace).Assembly.Location, extension),
                Path.Combine(_bin, $"{name}.{extension}"), overwrite: true);
    }
}
