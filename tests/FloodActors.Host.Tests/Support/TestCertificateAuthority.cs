using System.Diagnostics;
using System.Security.Cryptography.X509Certificates;

namespace FloodActors.Host.Tests;

/// <summary>A certificate authority and a certificate issued by it, which all nodes of a test present.</summary>
internal sealed class TestCertificateAuthority
{
    private readonly string _folder;

    private TestCertificateAuthority(string folder) => _folder = folder;

    public X509Certificate2 Certificate => X509CertificateLoader.LoadPkcs12FromFile(File("node.pfx"), "change-me");

    /// <summary>The environment variables that make a process trust the authority.</summary>
    public Dictionary<string, string> Environment => new()
    {
        ["SSL_CERT_FILE"] = File("ca/ca.pem"),
        ["SSL_CERT_DIR"] = File("ca"),
    };

    /// <summary>The TLS settings for a node.</summary>
    public string Hocon =>
        $$"""
        akka.remote.dot-netty.tcp {
          enable-ssl = on
          ssl {
            certificate { path = "{{File("node.pfx")}}", password = "change-me" }
            require-mutual-authentication = on
            validate-certificate-hostname = on
          }
        }
        """;

    /// <param name="folder">The folder for the certificate files.</param>
    public static async Task<TestCertificateAuthority> Make(string folder)
    {
        var start = new ProcessStartInfo("bash", [Path.GetFullPath("hocon/make-certs.sh"), "certs", "node"])
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        var run = await Process.RunAndCaptureTextAsync(start);
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardError);
        return new TestCertificateAuthority(folder);
    }

    private string File(string name) => Path.Combine(_folder, "certs", name);
}
