#pragma warning disable IDE0130 // System.Text.Json recognizes the attribute by its full name.
namespace System.Runtime.CompilerServices;

/// <summary>The attribute that the compiler of .NET 11 puts on a union.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct)]
internal sealed class UnionAttribute : Attribute;
