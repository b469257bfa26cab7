using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using FloodActors.Diagnostics;

namespace FloodActors.AspNetCore;

/// <summary>Collects one flood's metrics and renders them in the Prometheus text format (version 0.0.4).</summary>
internal sealed class PrometheusExporter : IDisposable
{
    /// <summary>The maximum number of series for each histogram.</summary>
    private const int MaxSeries = 1000;

    private readonly FloodMetricTags _flood;
    private readonly object _gate = new();
    private readonly MeterListener _listener = new();
    private readonly SortedDictionary<string, PrometheusMetricFamily> _families = new(StringComparer.Ordinal);

    public PrometheusExporter(FloodMetricTags flood)
    {
        _flood = flood;
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == FloodDiagnostics.MeterName)
                listener.EnableMeasurementEvents(instrument, FamilyOf(instrument));
        };
        _listener.SetMeasurementEventCallback<long>(
            (_, value, tags, family) => Record((PrometheusMetricFamily)family!, value, tags));
        _listener.SetMeasurementEventCallback<int>(
            (_, value, tags, family) => Record((PrometheusMetricFamily)family!, value, tags));
        _listener.SetMeasurementEventCallback<double>(
            (_, value, tags, family) => Record((PrometheusMetricFamily)family!, value, tags));
        _listener.Start();
    }

    public string Collect()
    {
        lock (_gate)
        {
            // Clear the gauges and counters, so that series of removed nodes and peers disappear.
            foreach (var family in _families.Values)
                if (family.Bounds is null) family.Series.Clear();
            _listener.RecordObservableInstruments();
            var text = new StringBuilder();
            foreach (var family in _families.Values)
            {
                family.WriteTo(text);
                // Also export this metric under its name without the unit, which existing Grafana dashboards query.
                if (family.Name == "flood_window_used_bytes")
                    (family with { Name = "flood_window_used" }).WriteTo(text);
            }
            ProcessMetrics.WriteTo(text);
            return text.ToString();
        }
    }

    /// <summary>Removes the series of every peer except the given ones.</summary>
    public void RetainPeers(IReadOnlySet<string> peers)
    {
        lock (_gate)
            foreach (var family in _families.Values)
                foreach (var (labels, values) in family.Series.ToList())
                    if (values.Peer is { } peer && !peers.Contains(peer)) family.Series.Remove(labels);
    }

    public void Dispose() => _listener.Dispose();

    private PrometheusMetricFamily FamilyOf(Instrument instrument)
    {
        var bounds = instrument switch
        {
            Histogram<int> whole => whole.Advice?.HistogramBucketBoundaries?.Select(b => (double)b).ToArray() ?? [],
            Histogram<double> real => real.Advice?.HistogramBucketBoundaries?.ToArray() ?? [],
            _ => null,
        };
        var name = PrometheusNameConverter.Of(instrument);
        var type =
            bounds is not null ? "histogram" : PrometheusNameConverter.IsCounter(instrument) ? "counter" : "gauge";
        var family = new PrometheusMetricFamily(name, type, Escaped(instrument.Description ?? ""), bounds);
        lock (_gate) _families[name] = family;
        return family;
    }

    private void Record(PrometheusMetricFamily family, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (!_flood.Match(tags)) return;
        var labels = Labels(tags);
        var peer = tags is [.., { Key: FloodDiagnostics.PeerTag, Value: string name }] ? name : null;
        lock (_gate) family.Record(labels, peer, value);
    }

    private static string Labels(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        var text = new StringBuilder();
        foreach (var (key, value) in tags)
        {
            if (text.Length > 0) text.Append(',');
            text.Append(PrometheusNameConverter.Sanitize(key)).Append("=\"");
            text.Append(Escaped(value?.ToString() ?? "").Replace("\"", "\\\"", StringComparison.Ordinal)).Append('"');
        }
        return text.ToString();
    }

    private static string Escaped(string text) =>
        text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);

    /// <summary>
    /// A metric family. A histogram keeps only its most recently updated series, because peers come and go.
    /// </summary>
    private sealed record PrometheusMetricFamily(string Name, string Type, string Help, double[]? Bounds)
    {
        private long _clock;

        public SortedDictionary<string, TimeSeriesValues> Series { get; } = new(StringComparer.Ordinal);

        public void Record(string labels, string? peer, double value)
        {
            if (!Series.TryGetValue(labels, out var values))
            {
                if (Bounds is not null && Series.Count == MaxSeries)
                    Series.Remove(Series.MinBy(series => series.Value.Touched).Key);
                Series.Add(labels, values = new TimeSeriesValues(Bounds?.Length ?? 0) { Peer = peer });
            }
            values.Touched = ++_clock;
            if (Bounds is null)
            {
                values.Sum = value;
                return;
            }
            values.Count++;
            values.Sum += value;
            for (var i = 0; i < Bounds.Length; i++)
                if (value <= Bounds[i]) values.Buckets[i]++;
        }

        public void WriteTo(StringBuilder text)
        {
            if (Series.Count == 0) return;
            text.Append(CultureInfo.InvariantCulture, $"# HELP {Name} {Help}\n# TYPE {Name} {Type}\n");
            foreach (var (labels, values) in Series)
            {
                if (Bounds is null)
                {
                    text.Append(CultureInfo.InvariantCulture, $"{Name}{{{labels}}} {values.Sum}\n");
                    continue;
                }
                for (var i = 0; i < Bounds.Length; i++)
                    Line($"_bucket{{{labels},le=\"{Bounds[i]}\"}} {values.Buckets[i]}");
                Line($"_bucket{{{labels},le=\"+Inf\"}} {values.Count}");
                Line($"_sum{{{labels}}} {values.Sum}");
                Line($"_count{{{labels}}} {values.Count}");
            }

            void Line(FormattableString rest) =>
                text.Append(Name).Append(rest.ToString(CultureInfo.InvariantCulture)).Append('\n');
        }
    }

    private sealed class TimeSeriesValues(int buckets)
    {
        public long[] Buckets { get; } = new long[buckets];

        public string? Peer { get; init; }

        public long Count { get; set; }

        /// <summary>The logical time of the last update, for least-recently-used eviction.</summary>
        public long Touched { get; set; }

        public double Sum { get; set; }
    }
}
