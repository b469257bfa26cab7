using Xunit.Abstractions;
using Xunit.Sdk;

[assembly: TestFramework(
    "FloodActors.EntityFrameworkCore.Tests.SqlServer.SqlServerTestFramework", "FloodActors.EntityFrameworkCore.Tests")]

namespace FloodActors.EntityFrameworkCore.Tests.SqlServer;

/// <summary>
/// Leaves out the classes that use a <see cref="SqlServerFixture"/> unless a server is given. They inherit their tests,
/// and xUnit can skip a test only by an attribute of its method.
/// </summary>
public sealed class SqlServerTestFramework(IMessageSink messages) : XunitTestFramework(messages)
{
    protected override ITestFrameworkDiscoverer CreateDiscoverer(IAssemblyInfo assemblyInfo) =>
        new Discoverer(assemblyInfo, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Discoverer(IAssemblyInfo assembly, ISourceInformationProvider sources, IMessageSink messages)
        : XunitTestFrameworkDiscoverer(assembly, sources, messages)
    {
        protected override bool IsValidTestClass(ITypeInfo type) => base.IsValidTestClass(type)
            && (SqlServerFixture.Server is not null
                || !type.ToRuntimeType().IsAssignableTo(typeof(IClassFixture<SqlServerFixture>)));
    }
}
