using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace FloodActors.Docs.Tests;

/// <summary>Compiles a Program.cs as <c>dotnet new web</c> would, but treats warnings as errors.</summary>
internal static class ExampleCompiler
{
    /// <summary>The code that the Web SDK generates.</summary>
    public const string WebSdk = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Net.Http.Json;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Microsoft.AspNetCore.Builder;
        global using Microsoft.AspNetCore.Hosting;
        global using Microsoft.AspNetCore.Http;
        global using Microsoft.AspNetCore.Routing;
        global using Microsoft.Extensions.Configuration;
        global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting;
        global using Microsoft.Extensions.Logging;

        public partial class Program;
        """;

    /// <summary>
    /// Hides Console and WaitForShutdownAsync, so that a test sees what a program prints and when it starts to wait.
    /// </summary>
    private const string Observer = """
        public static class Console
        {
            public static TextWriter Out = TextWriter.Null;
            public static Func<Task> Waiting = null!;
            public static void WriteLine(object? value) => Out.WriteLine($"{value}");
            public static string? ReadLine()
            {
                Waiting().Wait();
                return null;
            }
            public static Task WaitForShutdownAsync(this IHost host) =>
                Task.WhenAll(Waiting(), HostingAbstractionsHostExtensions.WaitForShutdownAsync(host));
        }
        """;

    private static readonly MetadataReference[] s_references =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    /// <summary>CS1701 and CS1702 report unified assembly versions; the SDK suppresses them too.</summary>
    private static readonly CSharpCompilationOptions s_options = new(
        OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable,
        specificDiagnosticOptions:
        [
            new("CS1701", ReportDiagnostic.Suppress), new("CS1702", ReportDiagnostic.Suppress),
        ]);

    /// <summary>Compiles a program, loads it into this process, and returns its entry point.</summary>
    /// <param name="source">The program.</param>
    /// <param name="output">Receives the program's console output.</param>
    /// <param name="waiting">Called when the program waits for input or for its host's shutdown.</param>
    public static MethodInfo Load(string source, TextWriter output, Func<Task> waiting)
    {
        var assembly = Assembly.Load(Compile($"Example{Guid.NewGuid():N}", [source, WebSdk, Observer]));
        var console = assembly.GetType("Console")!;
        console.GetField("Out")!.SetValue(null, output);
        console.GetField("Waiting")!.SetValue(null, waiting);
        return assembly.EntryPoint!;
    }

    /// <summary>Returns the image of an executable. A failure shows the first of the sources.</summary>
    public static byte[] Compile(string name, string[] sources, params string[] references)
    {
        using var image = new MemoryStream();
        var problems = CSharpCompilation
            .Create(name, sources.Select(source => CSharpSyntaxTree.ParseText(source)), s_references, s_options)
            .AddReferences(references.Select(path => MetadataReference.CreateFromFile(path)))
            .Emit(image).Diagnostics.Where(diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning).ToList();
        Assert.True(problems.Count == 0, $"{string.Join('\n', problems)}\n\n{sources[0]}");
        return image.ToArray();
    }
}
