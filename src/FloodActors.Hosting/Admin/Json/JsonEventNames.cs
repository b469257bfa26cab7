namespace FloodActors.Hosting.Admin;

/// <summary>The values of the <c>event</c> field in <c>--json</c> output.</summary>
internal static class JsonEventNames
{
    public const string Listening = "listening";
    public const string Store = "store";
    public const string Serving = "serving";
    public const string Accepting = "accepting";
    public const string Connected = "connected";
    public const string CaughtUp = "caught-up";
    public const string Disconnected = "disconnected";
    public const string Refused = "refused";
    public const string Unreachable = "unreachable";
    public const string Appended = "appended";
    public const string Rejected = "rejected";
    public const string Message = "message";
    public const string Dropped = "dropped";
    public const string Lagged = "lagged";
    public const string Missed = "missed";
    public const string StoreFailed = "store-failed";
    public const string StoreRecovered = "store-recovered";
    public const string Peers = "peers";
    public const string Data = "data";
    public const string Stats = "stats";
    public const string Error = "error";
}
