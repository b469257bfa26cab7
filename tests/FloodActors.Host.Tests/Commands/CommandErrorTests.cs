namespace FloodActors.Host.Tests;

[Trait("Tier", "Integration")]
public sealed class CommandErrorTests(CommandErrorTests.SharedNode node) : IClassFixture<CommandErrorTests.SharedNode>
{
    [Theory]
    [InlineData("/nonsense", "'/nonsense' is not a command")]
    [InlineData("/connect here", "'here' is not the address of a node")]
    [InlineData("/connect", "'' is not the address of a node")]
    [InlineData("/disconnect nobody", "there is no peer 'nobody'")]
    [InlineData("/disconnect", "needs the id of a peer")]
    [InlineData("/peers all", "takes no argument")]
    public async Task Invalid_slash_command_produces_an_error_event(string line, string expected)
    {
        Assert.Contains(expected, (await node.Value.Ask(line, "error")).GetProperty("message").GetString(),
            StringComparison.Ordinal);
    }

    /// <summary>One node process that all tests of this class share. The tests do not change its state.</summary>
    public sealed class SharedNode : IAsyncLifetime
    {
        internal NodeProcess Value { get; private set; } = null!;

        public async Task InitializeAsync() => Value = await NodeProcess.Start("shared");

        public async Task DisposeAsync() => await Value.DisposeAsync();
    }
}
