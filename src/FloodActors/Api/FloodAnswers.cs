namespace FloodActors;

/// <summary>The result of a scatter-gather query; see <c>AskAllAsync</c>.</summary>
/// <param name="Answers">The answers, by node.</param>
/// <param name="Failed">The nodes that could not answer, each with the reason.</param>
/// <param name="Silent">The nodes that did not answer in time.</param>
/// <typeparam name="T">The type of an answer.</typeparam>
public sealed record FloodAnswers<T>(
    IReadOnlyDictionary<FloodNode, T> Answers, IReadOnlyDictionary<FloodNode, string> Failed,
    IReadOnlyList<FloodNode> Silent)
{
    /// <summary>Whether every node that was asked has answered. It is also true if no node has a responder.</summary>
    public bool IsComplete => Failed.Count + Silent.Count == 0;
}
