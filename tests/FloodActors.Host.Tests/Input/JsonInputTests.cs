using FloodActors.Host.Input;

namespace FloodActors.Host.Tests;

public sealed class JsonInputTests
{
    [Theory]
    [InlineData("""{"a": NaN}""", "line 1, byte 7: JSON has no NaN or Infinity. Send null or a string instead.")]
    [InlineData("""{"a": 1,}""", "JSON does not allow a trailing comma.")]
    [InlineData("// price\n1", "JSON does not allow comments.")]
    [InlineData("```json\n1\n```", "'`' is an invalid start of a value.")]
    [InlineData("[[[1]]]", "more than 2 levels of nesting (flood.json.max-depth).")]
    [InlineData("tea", "A string needs its own double quotes, as in \"text\".")]
    [InlineData(" ", "the JSON value is empty.")]
    public void Problem_names_its_cause(string text, string cause) =>
        Assert.EndsWith(cause, JsonInput.ProblemWith(text, maxDepth: 2));

    [Theory, InlineData("\"tea\""), InlineData("true"), InlineData("{\r\n\"a\": [1]\r\n}")]
    public void JSON_has_no_problem(string text) => Assert.Null(JsonInput.ProblemWith(text, maxDepth: 2));
}
