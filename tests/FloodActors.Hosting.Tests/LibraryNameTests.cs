using System.Reflection;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using Akka.Configuration;
using FloodActors.AspNetCore;
using FloodActors.Hosting.Admin;

namespace FloodActors.Hosting.Tests;

/// <summary>
/// Fails if another library changes a name or a text that FloodActors matches as a string. The users of each are in
/// docs/internals/library-internals.md.
/// </summary>
public sealed class LibraryNameTests
{
    [Theory]
    [InlineData("Akka.Remote", "Akka.Remote.Transport.DotNetty.TcpTransport")]
    [InlineData("Akka.Remote", "TcpClientHandler"), InlineData("Akka.Remote", "TcpServerHandler")]
    [InlineData("Akka.Remote", "EndpointDisassociatedException"), InlineData("Akka.Remote", "RemoteRouterConfig")]
    [InlineData("Akka.Cluster", "ClusterRouterPool")]
    [InlineData("Akka.Cluster.Tools", "Akka.Cluster.Tools.Singleton.ClusterSingletonProxy")]
    [InlineData("DotNetty.Transport", "DotNetty.Transport.Channels.ChannelException")]
    [InlineData("Microsoft.Extensions.Diagnostics.HealthChecks", "HealthCheckPublisherHostedService")]
    [InlineData("Microsoft.AspNetCore.DataProtection", "DataProtectionHostedService")]
    public void Type_keeps_its_name(string assembly, string name) =>
        Assert.Contains(Assembly.Load(assembly).GetTypes(), type => type.Name == name || type.FullName == name);

    [Theory]
    [InlineData("Akka.Remote", "Tried to associate with unreachable"), InlineData("Akka.Remote", "Disassociated")]
    [InlineData("Akka.Cluster", "Couldn't join seed nodes"), InlineData("Akka.Hosting", "Akka.TraceId")]
    [InlineData("Akka.Hosting", "Akka.SpanId"), InlineData("Akka.Hosting", "Akka.TraceFlags")]
    public void Assembly_keeps_its_string_literal(string assembly, string text) =>
        Assert.True(HasBytes(Assembly.Load(assembly), Encoding.Unicode.GetBytes(text)));

    [Fact]
    public void Failed_handshake_keeps_its_reference_to_the_inner_exception() =>
        Assert.True(HasBytes(typeof(AuthenticationException).Assembly, "failed, see inner exception."u8));

    [Fact]
    public void Stack_trace_keeps_the_prefix_of_its_frames() =>
        Assert.Contains("\n   at ", $"{Assert.Throws<FormatException>(() => Guid.Parse(""))}");

    [Fact]
    public void Defaults_of_Akka_keep_the_keys_that_identify_them()
    {
        Assert.True(ConfigurationFactory.Default().HasPath("akka.version"));
        Assert.True(ConfigurationFactory.FromResource<Akka.Remote.RemoteSettings>(
            "Akka.Remote.Configuration.Remote.conf").HasPath("akka.remote.adapters.gremlin"));
    }

    [Fact]
    public void Name_of_a_parameter_is_removed_from_a_message() =>
        Assert.Equal("It is wrong.", ExceptionFormatter.Of(new ArgumentException("It is wrong.", "topic")));

    [Theory]
    [InlineData("[[[1]]]", "more than 2 levels of nesting (flood.json.max-depth).")]
    [InlineData("[?]", "invalid start of a value.")]
    public void Json_syntax_error_ends_with_its_cause(string json, string cause)
    {
        var error = Assert.ThrowsAny<JsonException>(() => JsonDocument.Parse(json, new() { MaxDepth = 2 }));
        Assert.EndsWith(cause, JsonSyntaxErrorFormatter.Describe(error, Encoding.UTF8.GetBytes(json), maxDepth: 2));
    }

    [Fact]
    public void Every_test_class_on_the_page_exists()
    {
        var sources = string.Concat(Directory
            .EnumerateFiles(Repository.PathOf("tests"), "*Tests.cs", SearchOption.AllDirectories)
            .Select(File.ReadAllText));
        var names = File.ReadAllText(Repository.PathOf("docs/internals/library-internals.md")).Split('`')
            .Where(word => word.EndsWith("Tests", StringComparison.Ordinal)).ToHashSet();

        Assert.Contains(nameof(LibraryNameTests), names);
        Assert.All(names, name => Assert.Contains($"class {name}", sources, StringComparison.Ordinal));
    }

    private static bool HasBytes(Assembly assembly, ReadOnlySpan<byte> bytes) =>
        File.ReadAllBytes(assembly.Location).AsSpan().IndexOf(bytes) >= 0;
}
