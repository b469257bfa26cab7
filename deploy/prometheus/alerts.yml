# Alert rules for FloodActors metrics, from the CLI's /metrics endpoint or the OpenTelemetry Prometheus exporter.
# docs/reference/metrics.md explains each metric. Adapt the thresholds to your traffic.
# Every rule keeps jobs and Kubernetes namespaces apart. A rule about shared work combines the instances of a job in one
# namespace, so that a pause which any of them reports applies to all.
groups:
  - name: flood
    rules:
      - alert: FloodIsolated
        expr: flood_peers == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_node }} has no connected peers."
          description: "Messages appended on this node reach no other node. Check flood.peers or the discovery results,
            and the node's log for refused links."
      - alert: FloodPeerFallsBehind
        expr: flood_peer_behind > 1000 and deriv(flood_peer_behind[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_peer }} is {{ printf \"%.0f\" $value }} messages behind {{ $labels.flood_node }}
            and the backlog is growing."
          description: "The peer, or the network to it, is too slow for the traffic. Beyond flood.max-lag it skips
            messages."
      - alert: FloodLagged
        expr: increase(flood_messages_lagged_total[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "A {{ $labels.reason }} of {{ $labels.flood_node }} skipped messages."
          description: "The consumer fell more than flood.max-lag behind, or a named actor subscribed too late to resume
            after a restart. Set flood.on-lag = wait to apply backpressure to a slow consumer's publishers."
      - alert: FloodMessagesLost
        expr: increase(flood_messages_dropped_total{reason!~"capacity|unreachable"}[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.flood_node }} dropped messages: {{ $labels.reason }}."
          description: "The table of metrics in docs/reference/metrics.md explains each reason."
      - alert: FloodPeerMissedMessages
        expr: increase(flood_messages_dropped_total{reason="unreachable"}[5m]) > 0
        labels:
          severity: info
        annotations:
          summary: "A peer disconnected before {{ $labels.flood_node }} had sent it {{ printf \"%.0f\" $value }}
            messages."
          description: "The peer receives the messages from other nodes when it reconnects. They are lost only if this
            link was the only route."
      - alert: FloodAppendsRejected
        expr: increase(flood_appends_rejected_total[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_node }} rejected appends: {{ $labels.reason }}."
          description: "Busy: await AppendAsync, or raise flood.append-queue. KeysFull: raise the flood.keys limits.
            StoreFailed, NoStore: check the store. NotAllowed: the validator refused the message. Leaving, Failed: the
            node is stopping or has failed. Other reasons: the message itself is invalid."
      - alert: FloodStoreFails
        expr: flood_store_failing > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Store writes are failing on {{ $labels.flood_node }}."
          description: "See the node's log, /api/stats or the flood-live health check for the cause, such as a full
            disk. Messages are held in memory only or rejected (flood.store.on-failure)."
      - alert: FloodStoreFallsBehind
        expr: flood_store_behind_seconds > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The store of {{ $labels.flood_node }} is {{ $value | humanizeDuration }} behind."
          description: "The disk is too slow for the traffic. A crash would lose the pending writes, and appends block
            once the backlog reaches flood.max-lag."
      - alert: FloodCertificateExpiring
        expr: flood_tls_expiring > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A TLS certificate of {{ $labels.flood_node }} expires soon, or has expired."
          description: "After the expiry, new connections and restarts fail. Renew the certificate that the node's log
            names. flood_tls_remaining_seconds has the time that is left."
      - alert: FloodKeysNearlyFull
        expr: flood_keys_kept > 0.9 * flood_keys_limit
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_node }} has {{ printf \"%.0f\" $value }} keys, more than 90% of its limit."
          description: "At the limit new keys are refused. Raise flood.keys.max-count on all nodes, or remove unused
            keys."
      - alert: FloodSubscriberFailed
        # FloodGroupDeadLetters covers a recurring job, for as long as an instance has the job.
        expr: flood_subscriber_set_aside{flood_topic!~"flood-recurring[.].*"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_subscriber }} on {{ $labels.flood_node }} could not handle
            {{ printf \"%.0f\" $value }} messages."
          description: "The messages are in the dead-letter queue. On the node's machine, `flood dead-letters
            '{{ $labels.flood_subscriber }}'{{ if $labels.flood_topic }} --topic '{{ $labels.flood_topic }}'{{ end }}
            --store '{{ $labels.flood_node }}'` lists them with the reasons. Replace dead-letters with retry to
            redeliver them."
      - alert: FloodSubscriberStandsStill
        expr: flood_subscriber_running_seconds > 300
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_subscriber }} on {{ $labels.flood_node }} has been processing the same message for
            {{ $value | humanizeDuration }}."
          description: "The handler is blocked or keeps failing. See the node's log for the cause."
      - alert: FloodSubscriberFallsBehind
        # FloodGroupPauseForgotten covers a paused group, whose subscriber is NAME or $group:NAME.
        # FloodRecurringJobOverdue covers a recurring job, for as long as an instance has the job.
        expr: >-
          flood_subscriber_age_seconds{flood_topic!~"flood-recurring[.].*"} > 900
          unless on (job, namespace, flood_name, flood_subscriber, flood_topic)
          (label_replace(flood_group_paused_seconds{flood_topic!=""} > 0,
          "flood_subscriber", "$1", "flood_group", "(.*)")
          or label_replace(flood_group_paused_seconds > 0, "flood_subscriber", "$$group:$1", "flood_group", "(.*)"))
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_subscriber }} on {{ $labels.flood_node }} has not handled a message that was due
            {{ $value | humanizeDuration }} ago."
          description: "The subscriber is not running or is too slow for the traffic."
      - alert: FloodCallbacksFail
        expr: increase(flood_callback_failures_total[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "A callback, validator or listener of {{ $labels.flood_node }} threw an exception."
          description: "The log has the first exception."
      - alert: FloodOriginsForgotten
        expr: increase(flood_origins_forgotten_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_node }} evicted origins because its deduplication table is full."
          description: "If messages of these origins arrive again, they are delivered again. Raise
            flood.seen.max-origins."
      - alert: FloodDeliverySlow
        # `for` exceeds the window, because a node that starts receives old messages.
        expr: histogram_quantile(0.99, sum by (le, job, namespace, instance, flood_name, flood_node)
          (rate(flood_delivery_duration_seconds_bucket[5m]))) > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The p99 delivery latency to {{ $labels.flood_node }} exceeds 5 s."
          description: "Only messages with a topic or from nodes with flood.trace = on are measured. Clock skew between
            machines has the same effect."
      - alert: FloodSubscriberLostMessages
        # The series appears with the first loss, which increase() alone does not detect.
        expr: increase(flood_subscriber_lost_total[15m]) > 0
          or (flood_subscriber_lost_total unless last_over_time(flood_subscriber_lost_total[1h] offset 15m))
        labels:
          severity: critical
        annotations:
          summary: "Retention on {{ $labels.flood_node }} deleted messages that {{ $labels.flood_subscriber }} had not
            handled."
          description: "A durable subscription fell behind by more than flood.store.keep-bytes, or messages passed
            flood.store.keep-unhandled."
      - alert: FloodInvalidRecords
        # The series appears with the first invalid record.
        expr: increase(flood_records_invalid_total[15m]) > 0
          or (flood_records_invalid_total unless last_over_time(flood_records_invalid_total[1h] offset 15m))
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_node }} skipped invalid records in the reserved topic {{ $labels.flood_topic }}."
          description: "Only FloodActors may append to reserved topics. The node's log names the sender of the first
            invalid record."
      - alert: FloodGroupUnhealthy
        # The alert of the whole group stays while failing work moves between nodes, or a rollout replaces them.
        expr: flood_group_problems > 0
          or max by (job, namespace, flood_name, flood_group, flood_topic) (flood_group_problems) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The work of {{ $labels.flood_group }} is stalled or at risk{{ with $labels.flood_node }} on
            {{ . }}{{ end }}."
          description: "`flood groups` and the dashboard of any node name the member and the cause, such as a hung
            handler or a lost quorum."
      - alert: FloodGroupVoterMissing
        expr: flood_group_missing_voters > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_node }} cannot reach {{ printf \"%.0f\" $value }} voters of
            {{ $labels.flood_group }}."
          description: "The group stops when it loses the majority of its voters. `flood groups` names the missing
            voters."
      - alert: FloodGroupFallsBehind
        expr: max by (job, namespace, flood_name, flood_group, flood_topic)
          (flood_group_lag > 1000 and deriv(flood_group_lag[5m]) > 0)
          unless on (job, namespace, flood_name, flood_group, flood_topic) flood_group_paused_seconds > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_group }} has {{ printf \"%.0f\" $value }} unfinished messages and the lag is
            growing."
          description: "The handlers are too slow for the traffic. Add members, or raise MaxConcurrency."
      - alert: FloodGroupBacklogNearlyFull
        expr: max by (job, namespace, flood_name, flood_group, flood_topic) (flood_store_backlog_usage) >= 0.5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The backlog of {{ $labels.flood_group }} uses {{ $value | humanizePercentage }} of its room."
          description: "At the limit, the topic refuses new messages. Start or add members, raise
            flood.store.keep-bytes, or delete an abandoned group with
            `flood delete-group {{ $labels.flood_group }} --topic {{ $labels.flood_topic }}`."
      - alert: FloodGroupPauseForgotten
        expr: max by (job, namespace, flood_name, flood_group, flood_topic) (flood_group_paused_seconds) > 3600
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_group }} has been paused for {{ $value | humanizeDuration }}."
          description: "The topic refuses new messages once the backlog fills its share of flood.store.keep-bytes.
            End the pause in the dashboard, or with `flood resume`."
      - alert: FloodGroupDeadLetters
        # The dead letters of a recurring job need no attention once a later run has succeeded.
        expr: max by (job, namespace, flood_name, flood_group, flood_topic) (flood_group_dead_letters) > 0
          unless max by (job, namespace, flood_name, flood_group, flood_topic) (flood_recurring_failing) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_group }} could not handle {{ printf \"%.0f\" $value }} messages."
          description: "The messages are in the dead-letter queue. The dashboard lists them with the reasons, and
            retries or discards them."
      - alert: FloodGroupIgnoresKeyedValues
        expr: increase(flood_group_ignored_keyed_values_total[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_group }} ignores values that were appended to {{ $labels.flood_topic }} with a
            key."
          description: "A keyed value is state, which a group does not handle. Publish without a key, and set
            OrderingKey."
      - alert: FloodRecurringJobOverdue
        expr: max by (job, namespace, flood_name, flood_group) (flood_recurring_overdue_seconds) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The recurring job {{ $labels.flood_group }} has been due for {{ $value | humanizeDuration }} without
            a successful run."
          description: "The job has failed, or has missed its run. `flood recurring` shows the last result. Once the
            cause is fixed, `flood retry` repeats a failed run, and `flood trigger` replaces a missed one."
      - alert: FloodOutboxStalled
        # FloodGroupPauseForgotten covers a paused relay, whose name has the first 64 characters of the outbox's.
        expr: >-
          max by (job, namespace, flood_name, flood_outbox) (
          label_replace(flood_outbox_waiting and flood_outbox_age_seconds > 60,
          "relay", "$1", "flood_outbox", "(.{1,64}).*")
          unless on (job, namespace, flood_name, relay) label_replace(flood_group_paused_seconds{flood_topic=""} > 0,
          "relay", "$1", "flood_group", "outbox-(.+)-[0-9a-f]{16}"))
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The outbox of {{ $labels.flood_outbox }} has {{ printf \"%.0f\" $value }} waiting rows, and the
            oldest is over a minute old."
          description: "The relay is not running or is behind, a topic or the schedule is full, or no second store
            confirms the messages. See `flood groups` and the flood-live health check."
      - alert: FloodOutboxRejectedRows
        expr: max by (job, namespace, flood_name, flood_outbox) (flood_outbox_rejected) > 0
        labels:
          severity: warning
        annotations:
          summary: "The outbox of {{ $labels.flood_outbox }} cannot publish {{ printf \"%.0f\" $value }} rows."
          description: "The table's Error column has the reasons. Fix the cause, and set the rows' KeptBy to 0."
      - alert: FloodOutboxFailing
        expr: flood_outbox_failing > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.flood_node }} cannot relay the outbox of {{ $labels.flood_outbox }}."
          description: "The log and the flood-live health check have the error. Check the database."
      - alert: FloodOutboxContested
        expr: max by (job, namespace, flood_name, flood_outbox) (flood_outbox_contested) > 0
        labels:
          severity: critical
        annotations:
          summary: "The relay of another flood uses the database of the outbox of {{ $labels.flood_outbox }}."
          description: "Each relay also publishes rows of the other flood, so both floods can handle them. Give each
            flood its own database, link the instances with Flood:Seeds, or set KeepUntilFinished."
      - alert: FloodScheduleNearlyFull
        expr: max by (job, namespace, flood_name) (flood_schedule_usage) > 0.9
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The schedule of {{ $labels.flood_name }} is {{ $value | humanizePercentage }} full."
          description: "At the limit, ScheduleAsync refuses messages. `flood scheduled` lists the waiting messages.
            Cancel those that are not needed, or schedule messages closer to their due time. A heap limit below 1 GiB
            lowers the schedule's limit."
      - alert: FloodScheduleOverdue
        # FloodGroupPauseForgotten covers a paused scheduler.
        expr: >-
          max by (job, namespace, flood_name) (flood_schedule_overdue_seconds) > 60
          unless on (job, namespace, flood_name)
          flood_group_paused_seconds{flood_group="flood-scheduler", flood_topic=""} > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A scheduled message of {{ $labels.flood_name }} was due {{ $value | humanizeDuration }} ago."
          description: "The message was rejected or lacks a second copy, or the task flood-scheduler is not running or
            is behind. `flood scheduled` and the flood-live health check name the cause."
      - alert: FloodScheduleUnreplicated
        expr: flood_schedule_unreplicated > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Only {{ $labels.flood_node }} has stored {{ printf \"%.0f\" $value }} scheduled messages."
          description: "The messages are lost if this node loses its store. Check that a peer has a store, and that its
            release supports scheduled messages."
