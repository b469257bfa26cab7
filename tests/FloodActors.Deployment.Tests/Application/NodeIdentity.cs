namespace FloodActors.Deployments;

/// <summary>The arguments of one run of <see cref="OrderApplication"/>.</summary>
/// <param name="Seed">The seed from which the process draws the deployment.</param>
/// <param name="Node">The node's index.</param>
/// <param name="Run">The number of the node's run, from 1.</param>
/// <param name="Port">The port to listen on.</param>
/// <param name="PublicPorts">The port of the proxy in front of each node.</param>
/// <param name="Folder">The folder of the stores.</param>
internal sealed record NodeIdentity(int Seed, int Node, int Run, int Port, int[] PublicPorts, string Folder)
{
    public string RunName => $"node{Node}.{Run}";
}
