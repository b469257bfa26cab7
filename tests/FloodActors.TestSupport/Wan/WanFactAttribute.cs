namespace FloodActors.Wan;

/// <summary>
/// A test on a <see cref="EmulatedWan"/>, which requires Linux, root and the <c>ip</c> command. Otherwise the test is
/// skipped with a reason.
/// </summary>
public sealed class WanFactAttribute : FactAttribute
{
    private static readonly Lazy<string?> s_whySkipped = new(WhySkipped);

    public WanFactAttribute() => Skip = s_whySkipped.Value;

    private static string? WhySkipped()
    {
        if (!OperatingSystem.IsLinux()) return "A network for tests needs Linux.";
        try
        {
            // Creating a minimal network checks all requirements.
            Task.Run(async () => await (await EmulatedWan.Create(1)).DisposeAsync()).GetAwaiter().GetResult();
            return null;
        }
        catch (Exception e) when (e is IOException or System.ComponentModel.Win32Exception)
        {
            return $"A network for tests needs root, /dev/net/tun and the program ip (Debian: iproute2). {e.Message}";
        }
    }
}
