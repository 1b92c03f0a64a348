# SPDX-License-Identifier: Apache-2.0
# The first two alerts expect the scrape job to be named "sluice".
#
# A symptom is silent while the alert for its cause fires. Prometheus evaluates a group from the top, so keep the rules in one group,
# each cause above its symptoms, and no cause with a longer `for` than its symptoms.
groups:
  - name: sluice
    rules:
      - alert: SluiceDown
        expr: up{job="sluice"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}. Check the service and its log."

      - alert: SluiceNotScraped
        expr: absent(up{job="sluice"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The scrape job sluice has no targets."

      - alert: SluiceDiskFull
        expr: sluice_storage_low > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects records. Run `sluice status`, then free disk space or lower retention."

      - alert: SluiceNoQuorum
        expr: sluice_cluster_quorum == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a majority. Run `sluice cluster status`."

      - alert: SluiceKafkaUnreachable
        expr: sluice_backend_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach Kafka. Run `sluice cluster status`."

      # Nodes with an alert for a fault that stops all of their connectors and partitions.
      - record: sluice:node_outage
        expr: max by (instance) (ALERTS{alertstate="firing", alertname=~"SluiceDiskFull|SluiceNoQuorum|SluiceKafkaUnreachable"})

      - alert: SluiceConfigRejected
        expr: sluice_config_last_reload_successful == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejected a part of its configuration. Run `sluice reload --dry-run`."

      - alert: SluiceConfigNotApplied
        expr: |
          sluice_config_changed_files + sluice_config_restart_required > 0
          unless on (instance) ALERTS{alertstate="firing", alertname="SluiceConfigRejected"}
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not run the configuration on its disk. Run `sluice reload --dry-run`."

      - alert: SluiceCertificateExpiring
        expr: sluice_certificate_expiring > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires soon, or has expired. Run `sluice status`."

      # Connectors that an operator has paused or disabled, or that do not run because of a node outage.
      - record: sluice:connector_silenced
        expr: |
          max by (instance, connector) (
            sluice_connector_state{state=~"paused|stopped"} > 0
            or (1 - sluice_connector_state{state="running"} > 0 and on (instance) sluice:node_outage)
          )

      - alert: SluiceConnectorFailed
        expr: |
          sum without (state) (sluice_connector_state{state="error"}) > 0
          unless on (instance, connector) sluice:connector_silenced
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} has failed. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceJobFillsDisk
        expr: |
          sum without (code, severity) (sluice_connector_conditions{code="pipeline.disk_budget"}) > 0
          unless on (instance, connector) sluice:connector_silenced
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Source {{ $labels.connector }} is paused because its job fills the disk. Run `sluice why {{ $labels.connector }}`."

      # A connector's resources need attention during a pause too.
      - alert: SluiceResourceFailed
        expr: sum without (severity) (sluice_connector_resource_conditions{severity="error"}) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} reports {{ $labels.code }}. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceResourceWarning
        expr: sum without (severity) (sluice_connector_resource_conditions{severity="warning"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} reports {{ $labels.code }}. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceConnectorFailing
        expr: |
          sum without (health) (sluice_connector_health{health="failing"}) > 0
          unless on (instance, connector) sluice:connector_silenced
          unless on (instance, connector) ALERTS{alertstate="firing", alertname=~"SluiceConnectorFailed|SluiceJobFillsDisk|SluiceResourceFailed"}
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} cannot move some or all of its data. Run `sluice why {{ $labels.connector }}`."

      # Connectors that need no further alert.
      - record: sluice:connector_reported
        expr: |
          max by (instance, connector) (
            sluice:connector_silenced
            or ALERTS{alertstate="firing", alertname=~"SluiceConnectorFailed|SluiceJobFillsDisk|SluiceResourceFailed|SluiceConnectorFailing"}
          )

      # It includes `failing`, so that a connector that alternates between the two values raises an alert.
      - alert: SluiceConnectorWarning
        expr: |
          sum without (health) (sluice_connector_health{health=~"warning|failing"}) > 0
          unless on (instance, connector) sluice:connector_reported
          unless on (instance, connector) (
            sluice_connector_config_rejected > 0
            and on (instance) ALERTS{alertstate="firing", alertname="SluiceConfigRejected"}
            unless on (instance, connector) sluice_connector_conditions{severity="warning"}
          )
          unless on (instance, connector) (
            ALERTS{alertstate="firing", alertname="SluiceResourceWarning"}
            unless on (instance, connector) (
              sluice_connector_conditions{severity="warning"} unless on (instance, connector, code) sluice_connector_resource_conditions
            )
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} needs attention. Run `sluice why {{ $labels.connector }}`."

      # For a connector with a long `stall_after`, and for a node whose release exports no health.
      - alert: SluiceConnectorNotRunning
        expr: |
          sum without (state) (sluice_connector_state{state=~"starting|connecting|retrying|stalled|error"}) > 0
          unless on (instance, connector) sluice:connector_reported
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} has not run normally for 10 minutes. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceConnectorRestarting
        expr: |
          increase(sluice_connector_restarts_total[15m]) > 3
          unless on (instance, connector) max_over_time(sluice:connector_reported[15m])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} restarts repeatedly. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceSinkLagging
        expr: |
          max without (topic, partition) (sluice_sink_lag_seconds) > 900
          unless on (instance, connector) sluice:connector_reported
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Sink {{ $labels.connector }} is more than 15 minutes behind. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceConnectorUnavailable
        expr: |
          min without (instance, pod) (sluice_connector_unavailable) > 0
          and ignoring (instance, pod) (sluice_connector_unavailable unless on (instance) sluice:node_outage)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} runs on no node. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceConnectorConflict
        expr: max without (instance, pod) (sluice_connector_conflicting_nodes) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The nodes have different settings for connector {{ $labels.connector }}. Run `sluice cluster status`."

      - alert: SluiceDeadLetters
        expr: |
          sum without (topic, partition, outcome) (
            increase(sluice_sink_records_total{outcome="dead_lettered"}[15m])
            or increase(sluice_source_records_total{outcome="dead_lettered"}[15m])
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} has new dead letters. Run `sluice dlq list {{ $labels.connector }}`."

      - alert: SluiceUndeliveredRecordsDeleted
        expr: max without (instance, pod) (increase(sluice_partition_undelivered_deleted_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Retention or a purge deleted undelivered records of {{ $labels.topic }}. The daemon log names the sinks and the limit."

      - alert: SluiceRecordsExpired
        expr: |
          sum without (topic, partition, outcome) (
            increase(sluice_sink_records_total{outcome="expired"}[15m])
            unless ignoring (instance, pod, connector, outcome, alertname, alertstate, severity)
              max_over_time(ALERTS{alertstate="firing", alertname="SluiceUndeliveredRecordsDeleted"}[15m])
          ) > 0
        labels: {severity: critical}
        annotations:
          summary: "Retention deleted records before sink {{ $labels.connector }} read them."

      - alert: SluiceGroupStalled
        expr: |
          max without (topic, partition) (
            min_over_time(sluice_consumer_group_lag_records[15m]) > 0 and changes(sluice_consumer_group_committed_offset[15m]) == 0
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Consumer group {{ $labels.group }} has lag and is not advancing. Run `sluice group describe`."

      - alert: SluiceGroupRecordsExpired
        expr: sum without (topic, partition) (increase(sluice_consumer_group_expired_records_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Records were deleted before consumer group {{ $labels.group }} committed them."

      - alert: SluiceDiskFilling
        expr: |
          predict_linear(sluice_storage_free_bytes[1h], 4 * 3600) < 0
          unless on (instance) ALERTS{alertstate="firing", alertname="SluiceDiskFull"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within 4 hours."

      - alert: SluicePartitionOffline
        expr: |
          sluice_partition_refused + sluice_partition_unavailable > 0
          unless (sluice_partition_unavailable > 0 and on (instance) sluice:node_outage)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Partition {{ $labels.topic }}/{{ $labels.partition }} is offline. See `sluice topic describe`."

      - alert: SluiceCorruptSegment
        expr: sluice_log_scrub_damaged_segments > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Partition {{ $labels.topic }}/{{ $labels.partition }} has a corrupt segment. The daemon log names it."

      - alert: SluiceFutureTimestamps
        expr: sluice_partition_clock_behind_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} are dated in the future. Run `sluice doctor`."

      - alert: SluicePeerDown
        expr: |
          sluice_cluster_peer_up == 0
          unless on (instance) ALERTS{alertstate="firing", alertname="SluiceNoQuorum"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach node {{ $labels.peer }}."

      # For a member that Prometheus does not scrape.
      - alert: SluiceMemberDiskFull
        expr: |
          max without (instance, pod) (sluice_cluster_member_disk_full) > 0
          unless ignoring (instance, pod, member, alertname, alertstate, severity) ALERTS{alertstate="firing", alertname="SluiceDiskFull"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The disk of node {{ $labels.member }} is full. Run `sluice cluster status`."

      - alert: SluiceMemberClockWrong
        expr: max without (instance, pod) (abs(sluice_cluster_member_clock_offset_seconds)) > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.member }} is wrong. Synchronize it."

      - alert: SluiceReplicaLagging
        expr: |
          max without (group) (sluice_replica_lag_entries) > 1000
          unless on (instance) sluice:node_outage
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is behind its primaries. Run `sluice cluster status --replicas`."
