using System.Globalization;
using FloodActors.Host.Input;

namespace FloodActors.Host.Tests.Persistence;

public sealed class TimeOrAgeParserTests
{
    [Theory]
    [InlineData("30m", "2026-12-24T10:00:00Z")]
    [InlineData("1.5 h", "2026-12-24T09:00:00Z")]
    [InlineData("2d", "2026-12-22T10:30:00Z")]
    [InlineData("2026-12-24T09:15Z", "2026-12-24T09:15:00Z")]
    [InlineData("2026-12-24 09:15:30+01:00", "2026-12-24T08:15:30Z")]
    [InlineData("2026-12-24T09:15:30.1234567Z", "2026-12-24T09:15:30.1234567Z")]
    public void Durations_and_absolute_times_are_parsed(string text, string expected)
    {
        var now = DateTimeOffset.Parse("2026-12-24T10:30Z", CultureInfo.InvariantCulture);
        Assert.True(TimeOrAgeParser.TryParse(text, now, out var time));
        Assert.Equal(DateTimeOffset.Parse(expected, CultureInfo.InvariantCulture), time);
    }

    [Fact]
    public void Time_without_a_date_is_parsed_as_local_time()
    {
        Assert.True(TimeOrAgeParser.TryParse("10:30", DateTimeOffset.Now, out var time));
        Assert.Equal(new TimeSpan(10, 30, 0), time.ToLocalTime().TimeOfDay);
    }

    [Theory]
    [InlineData("soon"), InlineData("10"), InlineData(""), InlineData("25:00"), InlineData("99999999999d")]
    [InlineData("2026-13-01")]
    public void Invalid_time_is_rejected(string text) =>
        Assert.False(TimeOrAgeParser.TryParse(text, DateTimeOffset.Now, out _));
}
