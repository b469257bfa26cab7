namespace FloodActors.Compatibility;

/// <content>The tests of earlier releases that fail on purpose in <c>tests/compatibility/ReleaseTests</c>.</content>
public sealed partial record IntendedDifference
{
    /// <summary>
    /// Here <see cref="Probes"/> matches the start of <c>Class.Method(arguments)</c>, the failure's message
    /// must contain <see cref="Result"/>, and <see cref="Reason"/> names the wrong result that was corrected.
    /// </summary>
    public static IReadOnlyList<IntendedDifference> OfTests { get; } =
    [
        new([Main5], "FloodNodeTests.Consumer_without_a_store_or", "\"MessageId\"", "Groups refused content ids."),
        new([Main5], "SharedWorkHostingTests.Consumer_group_without_sequence|ShareAsyncTests.ShareAsync_without_seq",
            "message-id = sequence", "Groups refused content ids."),
        new([Main5], "HostingTests.Quiet_option_applies|QuietNodeTests.Node_is_quiet_unless", "00:00:00.25",
            "A quiet node ran the application's timers up to 250 ms late."),
        new([Main5], "WebHostLifecycleTests.Handler_does_not_start_before", "during the migration",
            "A handler lost the messages that were published before its service started."),
        new([Main5], "CatchUpTests.Window_is_released_under_saturation", "Expected: 100",
            "One short burst emptied the catch-up window."),
        new([Main5], "LossNoticeTests.Only_durable_subscriptions", "2 items",
            "A plain subscriber was not told of the messages that it had missed in a restart."),
        new([Main5], "LossNoticeTests.Durable_subscriptions_are_notified_of_messages_that_a_peer", "Assert.Empty",
            "A plain subscriber was not told of the messages that it had missed in a restart."),
        new([Main5], "FloodDiagnosticsTests.Trace_context_propagates_through_relays", "Assert.Null",
            "With an activity listener, a trace ended at the publisher unless flood.trace was set."),
        new([Main5], "TopicRulesTests.Invalid_rule_fails.*= (yes|no)", "No exception",
            "Topic rules refused yes and no, which other settings accept."),
        new([Main5], "JsonCaseTests.Given_options_stay_case_sensitive", "Values differ",
            "Plain options, in which an explicit false looks like the default, read \"OrderID\" for OrderId as 0."),
        new([Main5], "JsonContractTests.(Abstract|Derived)_type_without_(a_)?discriminator", "No exception",
            "A derived value was refused, although a reader of its type gets it whole."),
        new([Main6], "RegisteredCodecTests.Topic_without_a_named_codec.*\"(strict|other)\"", "'earlier'",
            "A current node's message was delivered, although the registered codec refuses it."),
        new([Main6], "NodeLifecycleTests.Restarted_node_without_a_store_converges", "has 100 of 150",
            "AwaitMessagesAsync counted messages that had never arrived."),
        new([Main5, Main6], "StopTests.Graceful_leave_may_outlast", "Assert.True",
            "The node had left before service-stop, so a publish in that phase could not reach it."),
        new([Main6], "PublishHeadersTests.Publish_above_the_limit", "No exception",
            "Headers above 256 bytes were refused."),
        new([Main6], "TraceContextTests.Baggage_that_does_not_fit", "Assert.Empty",
            "Baggage above 255 bytes was dropped."),
        new([Main6], "FlowControlTests.Frozen_peer_delays_an_adapter", "Assert.InRange",
            "An adapter stopped waiting for a stalled link, and lost the rest of its burst."),
        new([Main7], "ReplicaTests.Shared_public_host_name_is_remembered", "Assert.False",
            "A stale address of the seed's name, at which no node ran, counted as a shared name."),
        new([Main5, Main6, Main7, Main8], "RestartTests.New_peer_that_skips_part", "reports the skipped messages",
            "A new store copied only part of a long log, and so lost unfinished jobs."),
        new([Main8], "DelayedStopTests.Web_server_answers_during_the_delay", "StopDelay",
            "Durable handlers stopped, with a warning, while the web server still took requests."),
        new([Main6, Main7, Main8], "SeedTests.Seed_that_is_listed_under_another_host_name", "write that",
            "A seed that worked was logged as a warning about a missing link."),
        new([Main9], "EventTypeFormatTests.Other_discriminator_is_refused.*Paid", "No exception",
            "A discriminator that differed only in case was refused, although main.8 had read the message."),
        new([Main8, Main9], "OverloadTests.One_slow_or_frozen_peer_leaves.*nodes: 2", "Assert.InRange",
            "A publisher kept the floor while its only peer was starved and lost messages."),
        new([Main8, Main9], "HostedJobTests.Postponed_job_runs_when", "the error names the postponed job",
            "WhenFloodIdleAsync threw because a job was postponed by 90 days."),
        new([Main10], "ScheduleIndexTests.Message_stays_until_it_is_durable", "Assert.True",
            "A due message left the schedule at its second attempt, although no peer had stored it."),
        new([Main10], "EventTypeTableTests.Every_reader_follows_the_table.*MapWrite", null,
            "A map omitted values on a guess: those without a type, and those of a type that is not listed."),

        // These tests are unbound in effect. The current tests have the same assertions and a complete driver.
        new([Main7], "ReplicaTests.(Load_balanced|Shared_.*_reported|Replicas_that_share|Seed_is_found|Seed_probes)",
            "Assert.", "The release's fake driver lacks INodeDriver.AnswerOf and ProbeOwnAddress(host)."),

        // These tests record an inventory, to which later builds add.
        new([Main5, Main6, Main7, Main8, Main9], "ApiSurfaceTests.Entry_point_types_stay", "Flood shows",
            "Flood has gained members."),
        new([Main5], "LayeringTests.(Each_protocol_folder|InternalsVisibleTo)", null,
            "Overlays have moved to the protocol, and more packages use its internals."),
        new([Main6, Main7, Main8, Main9], "LayeringTests.InternalsVisibleTo", "Collections differ",
            "The outbox package uses internals too."),
        new([Main5, Main6, Main7, Main8, Main9, Main10], "ProtocolFeatureCompatibilityTests.Handshake_feature_bits",
            "Strings differ", "The handshake has gained feature bits."),
        new([Main5, Main6, Main7, Main8, Main10], "DeploymentTests.Grafana_dashboard_shows_every",
            "Collection was not empty", "The release's dashboard lacks the added metrics."),
        new([Main5, Main6, Main7, Main8, Main10], "CliDocumentationTests.Docs_have_a_section", "Tuple (\"run\"",
            "The release's manual lacks the added options, such as --tls-cert."),
        new([Main5, Main6, Main7], "SettingsTableTests.Table_has_exactly_the_keys", "tls.authority",
            "The added flood.tls keys belong to the transport, and not to FloodSettings."),
        new([Main7], "FormCoverageTests.Every_public_receiving_method", "MessagesAsync(FloodActors.StartPosition",
            "The release's deployment checker lacks the added overload."),
    ];
}
