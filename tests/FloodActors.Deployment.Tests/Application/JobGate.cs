namespace FloodActors.Deployments;

/// <summary>
/// Lets the checker block the job handlers of all replicas, with a file in the folder above their working folders.
/// </summary>
internal static class JobGate
{
    private const string FileName = "jobs-are-blocked";

    public static bool IsClosed => File.Exists(Path.Combine("..", FileName));

    public static void Close(string folder) => File.WriteAllText(Path.Combine(folder, FileName), "");

    public static void Open(string folder) => File.Delete(Path.Combine(folder, FileName));
}
