using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Runtime.Loader;

namespace FloodActors.Compatibility;

/// <summary>
/// Hides the types of a test assembly that no longer load, because an internal type has changed. xUnit finds no test at
/// all in an assembly with one such public type.
/// </summary>
internal static class UnloadableTypes
{
    /// <summary>Makes those types internal in the file, and returns the error of each by its full name.</summary>
    public static Dictionary<string, string> Hide(string assemblyFile)
    {
        var bytes = File.ReadAllBytes(assemblyFile);
        var context = new FolderLoadContext(Path.GetDirectoryName(assemblyFile)!);
        var module = context.LoadFromStream(new MemoryStream(bytes)).ManifestModule;
        using var image = new PEReader([.. bytes]);
        var metadata = image.GetMetadataReader();
        var table = image.PEHeaders.MetadataStartOffset + metadata.GetTableMetadataOffset(TableIndex.TypeDef);
        var errors = new Dictionary<string, string>();
        foreach (var handle in metadata.TypeDefinitions)
        {
            var type = metadata.GetTypeDefinition(handle);
            var visibility = type.Attributes & TypeAttributes.VisibilityMask;
            if (visibility is not (TypeAttributes.Public or TypeAttributes.NestedPublic)) continue;
            try
            {
                module.ResolveType(MetadataTokens.GetToken(handle));
            }
            catch (TypeLoadException e)
            {
                errors[$"{metadata.GetString(type.Namespace)}.{metadata.GetString(type.Name)}"] = e.ToString();
                // A row of the table begins with the type's attributes, whose lowest byte holds the visibility.
                var row = MetadataTokens.GetRowNumber(handle) - 1;
                var hidden = type.IsNested ? TypeAttributes.NestedAssembly : TypeAttributes.NotPublic;
                bytes[table + (row * metadata.GetTableRowSize(TableIndex.TypeDef))] ^= (byte)(visibility ^ hidden);
            }
        }
        context.Unload();
        File.WriteAllBytes(assemblyFile, bytes);
        return errors;
    }

    private sealed class FolderLoadContext(string folder) : AssemblyLoadContext(isCollectible: true)
    {
        protected override Assembly? Load(AssemblyName name) =>
            Path.Combine(folder, $"{name.Name}.dll") is var file && File.Exists(file)
                ? LoadFromAssemblyPath(file) : null;
    }
}
