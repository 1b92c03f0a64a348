# SPDX-License-Identifier: Apache-2.0
# The first two alerts expect the scrape job to be named "sluice".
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

      - alert: SluiceConnectorFailed
        expr: sum without (state) (sluice_connector_state{state="error"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} has failed. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceConnectorNotRunning
        expr: sum without (state) (sluice_connector_state{state=~"starting|connecting|retrying|stalled|error"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} has not run normally for 10 minutes. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceConnectorUnavailable
        expr: min without (instance, pod) (sluice_connector_unavailable) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} runs on no node. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceConnectorConflict
        expr: max without (instance, pod) (sluice_connector_conflicting_nodes) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The nodes have different settings for connector {{ $labels.connector }}. Run `sluice cluster status`."

      - alert: SluiceConfigRejected
        expr: sluice_config_last_reload_successful == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejected a part of its configuration. Run `sluice reload --dry-run`."

      - alert: SluiceConfigNotApplied
        expr: sluice_config_changed_files + sluice_config_restart_required > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not run the configuration on its disk. Run `sluice reload --dry-run`."

      - alert: SluiceKafkaUnreachable
        expr: sluice_backend_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach Kafka. Run `sluice cluster status`."

      - alert: SluiceConnectorRestarting
        expr: increase(sluice_connector_restarts_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} restarts repeatedly. Run `sluice why {{ $labels.connector }}`."

      - alert: SluiceSinkLagging
        expr: max without (topic, partition) (sluice_sink_lag_seconds) > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Sink {{ $labels.connector }} is more than 15 minutes behind."

      - alert: SluiceDeadLetters
        expr: |
          sum without (topic, partition, outcome) (
            increase(sluice_sink_records_total{outcome="dead_lettered"}[15m])
            or increase(sluice_source_records_total{outcome="dead_lettered"}[15m])
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} has new dead letters. Run `sluice dlq list {{ $labels.connector }}`."

      - alert: SluiceRecordsExpired
        expr: sum without (topic, partition, outcome) (increase(sluice_sink_records_total{outcome="expired"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Retention deleted records before sink {{ $labels.connector }} read them."

      - alert: SluiceUndeliveredRecordsDeleted
        expr: increase(sluice_partition_undelivered_deleted_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Retention or a purge deleted undelivered records of {{ $labels.topic }}. The daemon log names the sinks and the limit."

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

      - alert: SluiceDiskFull
        expr: sluice_storage_low > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects records. Free disk space or lower retention."

      - alert: SluiceDiskFilling
        expr: predict_linear(sluice_storage_free_bytes[1h], 4 * 3600) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within 4 hours."

      - alert: SluicePartitionOffline
        expr: sluice_partition_refused + sluice_partition_unavailable > 0
        for: 2m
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

      - alert: SluiceNoQuorum
        expr: sluice_cluster_quorum == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a majority. Run `sluice cluster status`."

      - alert: SluicePeerDown
        expr: sluice_cluster_peer_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach node {{ $labels.peer }}."

      - alert: SluiceMemberDiskFull
        expr: sluice_cluster_member_disk_full > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of node {{ $labels.member }} is full. Run `sluice cluster status`."

      - alert: SluiceMemberClockWrong
        expr: abs(sluice_cluster_member_clock_offset_seconds) > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.member }} is wrong. Synchronize it."

      - alert: SluiceReplicaLagging
        expr: max without (group) (sluice_replica_lag_entries) > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is behind its primaries. Run `sluice cluster status --replicas`."
