namespace FloodActors.Diagnostics;

/// <summary>Describes an exception for a report that shows only text, and not the inner exceptions.</summary>
internal static class ExceptionText
{
    /// <summary>
    /// Joins the messages of an exception and of its inner exceptions. A message is omitted if it only refers to the
    /// inner exception, or if an outer message quotes it.
    /// </summary>
    public static string WithCauses(Exception error)
    {
        var text = "";
        for (var cause = error; cause is not null; cause = cause.InnerException)
        {
            var message = cause.Message;
            if (cause.InnerException is not null && message.EndsWith("see inner exception.", StringComparison.Ordinal))
                continue;
            if (text.Contains(message.TrimEnd('.'), StringComparison.Ordinal)) continue;
            text = text.Length == 0 ? message : $"{text.TrimEnd('.')}: {message}";
        }
        return text;
    }
}
