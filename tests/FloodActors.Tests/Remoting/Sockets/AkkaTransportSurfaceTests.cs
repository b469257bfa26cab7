using System.Reflection;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Remote.Transport;
using Akka.Remote.Transport.DotNetty;
using FloodActors.Remoting.Sockets;

namespace FloodActors.Tests.Sockets;

/// <summary>
/// Fails when Akka's transport gains a setting. Make the socket transport honour or refuse the new setting, test that,
/// and then add the name here. <see cref="SocketSettingsTests"/> checks the HOCON keys outside <c>ssl</c>.
/// </summary>
public sealed class AkkaTransportSurfaceTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.DeclaredOnly;

    [Fact]
    public void Akka_has_added_no_ssl_config_key_that_the_socket_transport_does_not_handle() => AssertSame(
        [
            "certificate.path", "certificate.password", "certificate.use-thumbprint-over-file",
            "certificate.thumbprint", "certificate.store-name", "certificate.store-location", "certificate.common-name",
            "suppress-validation", "require-mutual-authentication", "validate-certificate-hostname",
        ],
        Keys("", ConfigurationFactory.FromResource("Akka.Remote.Configuration.Remote.conf", typeof(Transport).Assembly)
            .GetConfig(TlsHandshaker.Section).Root.GetObject()));

    [Fact]
    public void Akka_has_added_no_DotNettySslSetup_member_that_the_socket_transport_does_not_handle() => AssertSame(
        [
            "Certificate", "SuppressValidation", "RequireMutualAuthentication", "ValidateCertificateHostname",
            "CustomValidator", "FromSource",
        ],
        ValuesOf(typeof(DotNettySslSetup)).Concat(typeof(DotNettySslSetup).GetMethods(Declared | BindingFlags.Static
            | BindingFlags.Instance).Where(method => !method.IsSpecialName).Select(method => method.Name)));

    [Fact]
    public void DotNettySslSetup_is_the_only_public_Setup_class_in_Akka_Remote() => AssertSame(
        ["DotNettySslSetup"],
        typeof(Transport).Assembly.GetExportedTypes().Where(type => type.IsSubclassOf(typeof(Akka.Actor.Setup.Setup)))
            .Select(type => type.Name));

    /// <summary>Akka reads some keys, such as <c>log-transport</c>, that its reference configuration omits.</summary>
    [Fact]
    public void Akka_has_added_no_DotNetty_setting_that_the_socket_transport_does_not_handle()
    {
        AssertSame(
            [
                "TransportMode", "EnableSsl", "ConnectTimeout", "Hostname", "PublicHostname", "Port", "PublicPort",
                "ServerSocketWorkerPoolSize", "ClientSocketWorkerPoolSize", "MaxFrameSize", "Ssl", "DnsUseIpv6",
                "TcpReuseAddr", "TcpKeepAlive", "TcpNoDelay", "Backlog", "EnforceIpFamily", "ReceiveBufferSize",
                "SendBufferSize", "WriteBufferHighWaterMark", "WriteBufferLowWaterMark",
                "BackwardsCompatibilityModeEnabled", "LogTransport", "ByteOrder", "EnableBufferPooling",
                "BatchWriterSettings",
            ],
            ValuesOf(AkkaType("DotNettyTransportSettings")));
        AssertSame(
            [
                "Certificate", "SuppressValidation", "RequireMutualAuthentication", "ValidateCertificateHostname",
                "CustomValidator",
            ],
            ValuesOf(AkkaType("SslSettings")));
    }

    private static Type AkkaType(string name) =>
        typeof(Transport).Assembly.GetType($"Akka.Remote.Transport.DotNetty.{name}", throwOnError: true)!;

    private static IEnumerable<string> ValuesOf(Type type) => type.GetMembers(Declared | BindingFlags.Instance)
        .Where(member => member is PropertyInfo or FieldInfo).Select(member => member.Name);

    private static IEnumerable<string> Keys(string path, HoconObject at) => at.Items.SelectMany(pair =>
        pair.Value.IsObject() ? Keys($"{path}{pair.Key}.", pair.Value.GetObject()) : [path + pair.Key]);

    private static void AssertSame(string[] known, IEnumerable<string> actual) =>
        Assert.Equal(known.Order(StringComparer.Ordinal), actual.Order(StringComparer.Ordinal));
}
