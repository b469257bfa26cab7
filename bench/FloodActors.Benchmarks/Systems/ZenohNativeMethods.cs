using System.Runtime.InteropServices;

namespace FloodActors.Benchmarks.Systems;

/// <summary>
/// The functions of zenoh-c 1.x that the benchmark uses. The variable <c>ZENOH</c> names the installation prefix.
/// </summary>
internal static unsafe partial class ZenohNativeMethods
{
    /// <summary>
    /// An allocation size that fits any opaque zenoh-c structure. The largest structure, a configuration, takes 2 KiB.
    /// </summary>
    private const int ObjectBytes = 8192;

    private const string Library = "zenohc";

    private static string? Prefix => new[] { Environment.GetEnvironmentVariable("ZENOH"), "/usr/local", "/usr" }
        .FirstOrDefault(prefix => prefix is not null && File.Exists(LibraryIn(prefix)));

    public static ThirdPartySoftware Describe()
    {
        if (Prefix is not { } prefix) return new ThirdPartySoftware("zenoh-c", null);
        var header = Path.Combine(prefix, "include", "zenoh_configure.h");
        return new ThirdPartySoftware(
            "zenoh-c", ThirdPartySoftware.VersionIn(File.Exists(header) ? File.ReadAllText(header) : ""));
    }

    public static void Load() => NativeLibrary.SetDllImportResolver(
        typeof(ZenohNativeMethods).Assembly,
        (name, _, _) => name == Library ? NativeLibrary.Load(LibraryIn(Prefix!)) : 0);

    /// <summary>Allocates an opaque structure that lives until the process exits.</summary>
    public static void* Allocate() => NativeMemory.AllocZeroed(ObjectBytes);

    [LibraryImport(Library, EntryPoint = "zc_config_from_str", StringMarshalling = StringMarshalling.Utf8)]
    public static partial sbyte ParseConfig(void* config, string json);

    [LibraryImport(Library, EntryPoint = "z_open")]
    public static partial sbyte Open(void* session, void* config, void* options);

    [LibraryImport(Library, EntryPoint = "z_session_loan")]
    public static partial void* LoanSession(void* session);

    [LibraryImport(Library, EntryPoint = "z_session_drop")]
    public static partial void DropSession(void* session);

    [LibraryImport(Library, EntryPoint = "z_keyexpr_from_str", StringMarshalling = StringMarshalling.Utf8)]
    public static partial sbyte ParseKey(void* key, string text);

    [LibraryImport(Library, EntryPoint = "z_keyexpr_loan")]
    public static partial void* LoanKey(void* key);

    [LibraryImport(Library, EntryPoint = "z_publisher_options_default")]
    public static partial void SetDefaults(PublisherOptions* options);

    [LibraryImport(Library, EntryPoint = "z_declare_publisher")]
    public static partial sbyte DeclarePublisher(void* session, void* publisher, void* key, PublisherOptions* options);

    [LibraryImport(Library, EntryPoint = "z_publisher_loan")]
    public static partial void* LoanPublisher(void* publisher);

    [LibraryImport(Library, EntryPoint = "z_publisher_put")]
    public static partial sbyte Put(void* publisher, void* payload, void* options);

    [LibraryImport(Library, EntryPoint = "z_closure_sample")]
    public static partial void CreateCallback(
        void* closure, delegate* unmanaged<void*, void*, void> call, void* drop, void* context);

    [LibraryImport(Library, EntryPoint = "z_declare_background_subscriber")]
    public static partial sbyte DeclareSubscriber(void* session, void* key, void* closure, Locality* allowedOrigin);

    [LibraryImport(Library, EntryPoint = "z_bytes_copy_from_buf")]
    public static partial sbyte CopyBytes(void* payload, byte* data, nuint length);

    [LibraryImport(Library, EntryPoint = "z_sample_payload"), SuppressGCTransition]
    public static partial void* PayloadOf(void* sample);

    [LibraryImport(Library, EntryPoint = "z_bytes_get_reader"), SuppressGCTransition]
    public static partial ZenohPayloadReader ReaderOf(void* payload);

    [LibraryImport(Library, EntryPoint = "z_bytes_reader_read"), SuppressGCTransition]
    public static partial nuint Read(ZenohPayloadReader* reader, byte* target, nuint length);

    private static string LibraryIn(string prefix) => Path.Combine(prefix, "lib", "libzenohc.so");

    public enum Locality
    {
        Remote = 2,
    }

    public enum CongestionControl
    {
        Block = 0,
    }

    /// <summary>The leading fields of <c>z_publisher_options_t</c>.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 128)]
    public struct PublisherOptions
    {
        public nint Encoding;
        public CongestionControl CongestionControl;
    }

    /// <summary>Storage for the opaque <c>z_bytes_reader_t</c>, which the caller provides for the result.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 128)]
    public struct ZenohPayloadReader
    {
        public long Opaque;
    }
}
