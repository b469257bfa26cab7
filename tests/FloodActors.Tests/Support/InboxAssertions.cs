using Akka.Actor;

namespace FloodActors.Tests;

internal static class InboxAssertions
{
    /// <summary>
    /// Asserts that no message is waiting. A marker avoids a receive timeout, which Akka reports with either of two
    /// exception types, and which can expire before the inbox has returned a waiting message.
    /// </summary>
    public static void AssertEmpty(this Inbox inbox)
    {
        var marker = new object();
        inbox.Receiver.Tell(marker, ActorRefs.NoSender);
        Assert.Same(marker, inbox.Receive(Eventually.DefaultTimeout));
    }
}
