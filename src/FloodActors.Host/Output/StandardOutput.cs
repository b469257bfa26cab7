using System.Runtime.InteropServices;

namespace FloodActors.Host.Output;

/// <summary>Standard output cannot be written.</summary>
internal class StandardOutputException(string why) : IOException($"standard output cannot be written: {why}.");

/// <summary>The reader has closed standard output.</summary>
internal sealed class BrokenOutputPipeException() : StandardOutputException("the reader closed the pipe");

/// <summary>
/// A stream that writes directly to file descriptor 1, because neither .NET alternative works. <see cref="Console"/>
/// ignores broken pipes. A <see cref="FileStream"/> tracks its own position, so it overwrites standard error's output
/// when both are redirected to one file.
/// </summary>
internal sealed class StandardOutput : WriteOnlyStream
{
    private const int Descriptor = 1;

    private StandardOutput()
    {
    }

    /// <summary>
    /// True if the program was started with standard output closed. The runtime may since have reused descriptor 1 for
    /// a file of its own. That case is detected by the close-on-exec flag, which an inherited descriptor never has.
    /// </summary>
    public static bool IsClosed => WasClosed(Descriptor);

    /// <summary>Whether the program was started without a standard input.</summary>
    public static bool IsInputClosed => WasClosed(0);

    public static Stream Open() => OperatingSystem.IsWindows() ? Console.OpenStandardOutput() : new StandardOutput();

    /// <summary>Breaks a writer of standard output as soon as the reader has closed the pipe.</summary>
    public static void BreakWhenReaderIsGone(BufferedLineWriter sink) => new Thread(() =>
    {
        if (WaitUntilReaderIsGone()) sink.Break(new BrokenOutputPipeException());
    }) { IsBackground = true, Name = "reader of stdout" }.Start();

    /// <summary>
    /// Blocks until the process that reads standard output closes the pipe, and then returns true. Returns false if the
    /// platform cannot detect this, as on Windows.
    /// </summary>
    private static bool WaitUntilReaderIsGone()
    {
        if (OperatingSystem.IsWindows()) return false;
        var poll = new LibcNativeMethods.PollDescriptor { Descriptor = Descriptor };
        while (LibcNativeMethods.poll(ref poll, 1, -1) < 0)
            if (Marshal.GetLastPInvokeError() != LibcNativeMethods.Interrupted) return false;
        return (poll.ReturnedEvents & (LibcNativeMethods.ErrorEvent | LibcNativeMethods.HangUpEvent)) != 0;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (buffer.Length > 0)
        {
            var written = LibcNativeMethods.write(Descriptor, ref MemoryMarshal.GetReference(buffer), buffer.Length);
            if (written >= 0) buffer = buffer[(int)written..];
            else Handle(Marshal.GetLastPInvokeError());
        }
    }

    private static bool WasClosed(int descriptor) =>
        !OperatingSystem.IsWindows()
            && LibcNativeMethods.fcntl(descriptor, LibcNativeMethods.GetDescriptorFlags)
                is < 0 or LibcNativeMethods.CloseOnExec;

    private static void Handle(int error)
    {
        switch (error)
        {
            case LibcNativeMethods.Interrupted:
                return;
            case LibcNativeMethods.BrokenPipe:
                throw new BrokenOutputPipeException();
            case LibcNativeMethods.WouldBlockLinux or LibcNativeMethods.WouldBlockMac:
                var poll = new LibcNativeMethods.PollDescriptor
                {
                    Descriptor = Descriptor, Events = LibcNativeMethods.CanWriteEvent
                };
                _ = LibcNativeMethods.poll(ref poll, 1, -1);
                return;
            default:
                throw new StandardOutputException(Marshal.GetPInvokeErrorMessage(error));
        }
    }

    /// <summary>The libc functions, with their native names.</summary>
    private static class LibcNativeMethods
    {
        public const int GetDescriptorFlags = 1;
        public const int CloseOnExec = 1;
        public const int Interrupted = 4;
        public const int BrokenPipe = 32;
        public const int WouldBlockLinux = 11;
        public const int WouldBlockMac = 35;
        public const short CanWriteEvent = 4;
        public const short ErrorEvent = 8;
        public const short HangUpEvent = 16;

        [DllImport("libc", SetLastError = true)]
        public static extern nint write(int descriptor, ref byte buffer, nint count);

        [DllImport("libc", SetLastError = true)]
        public static extern int fcntl(int descriptor, int command);

        [DllImport("libc", SetLastError = true)]
        public static extern int poll(ref PollDescriptor descriptors, nuint count, int timeout);

        [StructLayout(LayoutKind.Sequential)]
        public struct PollDescriptor
        {
            public int Descriptor;
            public short Events;
            public short ReturnedEvents;
        }
    }
}
