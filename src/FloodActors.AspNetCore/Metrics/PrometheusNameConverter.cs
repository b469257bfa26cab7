using System.Diagnostics.Metrics;
using System.Text;

namespace FloodActors.AspNetCore;

/// <summary>
/// Converts instrument names to Prometheus names by OpenTelemetry's "Prometheus and OpenMetrics Compatibility" rules,
/// so an application that exports the meter itself gets the same names.
/// </summary>
internal static class PrometheusNameConverter
{
    public static bool IsCounter(Instrument instrument) =>
        instrument is ObservableCounter<long> or ObservableCounter<double> or Counter<long>;

    public static string Of(Instrument instrument)
    {
        var name = Sanitize(instrument.Name);
        // In OpenTelemetry, a unit in braces, such as {message}, is only an annotation and adds no suffix.
        var unit = instrument.Unit switch
        {
            "By" => "bytes",
            "s" => "seconds",
            null or "" or ['{', ..] => "",
            var other => throw new NotSupportedException($"{instrument.Name}: no Prometheus spelling of '{other}'."),
        };
        if (unit.Length > 0 && !name.EndsWith(unit, StringComparison.Ordinal)) name += $"_{unit}";
        if (IsCounter(instrument)) name += "_total";
        return name;
    }

    /// <summary>Replaces the characters that Prometheus does not allow in names.</summary>
    public static string Sanitize(string name)
    {
        var plain = new StringBuilder(name.Length);
        foreach (var c in name) plain.Append(char.IsAsciiLetterOrDigit(c) ? c : '_');
        return plain.ToString();
    }
}
