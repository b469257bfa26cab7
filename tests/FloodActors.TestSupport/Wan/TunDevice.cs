using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace FloodActors.Wan;

/// <summary>
/// A TUN device. Packets that the host sends are read here, and packets written here are received by the host.
/// </summary>
internal sealed partial class TunDevice
{
    private const int ReadWrite = 2, CloseOnExec = 0x80000;
    private const uint SetInterface = 0x400454ca;
    private const short Packets = 0x1001; // IFF_TUN and IFF_NO_PI

    private readonly SafeFileHandle _file;

    /// <summary>Creates the device, which is deleted with the namespace that it is moved to.</summary>
    public TunDevice(string name)
    {
        _file = Open("/dev/net/tun", ReadWrite | CloseOnExec);
        var request = new byte[40];
        System.Text.Encoding.ASCII.GetBytes(name, request);
        BitConverter.TryWriteBytes(request.AsSpan(16), Packets);
        if (_file.IsInvalid || Control(_file, SetInterface, request) < 0)
            throw new IOException($"No network device can be made: {new Win32Exception().Message}");
    }

    /// <summary>Waits for a packet. Returns 0 when the device is gone.</summary>
    public int Read(byte[] packet) => (int)Math.Max(0, Read(_file, packet, packet.Length));

    /// <summary>Writes a packet. The packet is dropped if the kernel's queue is full, as on a real network.</summary>
    public void Write(byte[] packet, int length) => _ = Write(_file, packet, length);

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial SafeFileHandle Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, nuint request, byte[] argument);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint Read(SafeFileHandle file, byte[] buffer, nint length);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(SafeFileHandle file, byte[] buffer, nint length);
}
