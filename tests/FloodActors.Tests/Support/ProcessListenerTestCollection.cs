namespace FloodActors.Tests;

/// <summary>These tests run alone, because an activity listener changes the messages of every node.</summary>
[CollectionDefinition("listeners of the whole process", DisableParallelization = true)]
public sealed class ProcessListenerTestCollection;
