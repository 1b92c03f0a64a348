# SPDX-License-Identifier: Apache-2.0
# Each alert must fire for the instance "bad" and stay silent for "good".
rule_files: [../../../deploy/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="good",job="sluice"}', values: '1x40'}
      - {series: 'up{instance="bad",job="sluice"}', values: '0x40'}
    alert_rule_test:
      - alertname: SluiceDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: "sluice", instance: "bad", severity: "critical"}
            exp_annotations: {summary: "Prometheus cannot scrape bad. Check the service and its log."}

  - interval: 1m
    input_series:
      - {series: 'sluice_connector_state{instance="good",connector="a",state="error"}', values: '1 0x39'}
      - {series: 'sluice_connector_state{instance="bad",connector="a",state="error"}', values: '1x40'}
    alert_rule_test:
      - alertname: SluiceConnectorFailed
        eval_time: 20m
        exp_alerts:
          - exp_labels: {connector: "a", instance: "bad", severity: "critical"}
            exp_annotations: {summary: "Connector a has failed. Run `sluice why a`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_connector_health{instance="good",connector="a",health="failing"}', values: '1x2 0x37'}
      - {series: 'sluice_connector_health{instance="bad",connector="a",health="failing"}', values: '1x20 0x19'}
    alert_rule_test:
      - {alertname: SluiceConnectorFailing, eval_time: 2m, exp_alerts: []}
      - alertname: SluiceConnectorFailing
        eval_time: 3m
        exp_alerts:
          - exp_labels: {connector: "a", instance: "bad", severity: "critical"}
            exp_annotations: {summary: "Connector a cannot move some or all of its data. Run `sluice why a`."}
      - {alertname: SluiceConnectorFailing, eval_time: 21m, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'sluice_connector_health{instance="good",connector="a",health="warning"}', values: '1x9 0x30'}
      - {series: 'sluice_connector_health{instance="bad",connector="a",health="warning"}', values: '1x20 0x19'}
    alert_rule_test:
      - {alertname: SluiceConnectorWarning, eval_time: 9m, exp_alerts: []}
      - alertname: SluiceConnectorWarning
        eval_time: 10m
        exp_alerts:
          - exp_labels: {connector: "a", instance: "bad", severity: "warning"}
            exp_annotations: {summary: "Connector a needs attention. Run `sluice why a`."}
      - {alertname: SluiceConnectorWarning, eval_time: 21m, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'sluice_connector_unavailable{instance="n1",connector="good"}', values: '1x80'}
      - {series: 'sluice_connector_unavailable{instance="n2",connector="good"}', values: '0x80'}
      - {series: 'sluice_connector_unavailable{instance="n1",connector="bad"}', values: '1x80'}
      - {series: 'sluice_connector_unavailable{instance="n2",connector="bad"}', values: '1x80'}
    alert_rule_test:
      - alertname: SluiceConnectorUnavailable
        eval_time: 70m
        exp_alerts:
          - exp_labels: {connector: "bad", severity: "critical"}
            exp_annotations: {summary: "Connector bad runs on no node. Run `sluice why bad`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_connector_conflicting_nodes{instance="n1",connector="good"}', values: '1x10 0x70'}
      - {series: 'sluice_connector_conflicting_nodes{instance="n1",connector="bad"}', values: '1x80'}
    alert_rule_test:
      - alertname: SluiceConnectorConflict
        eval_time: 70m
        exp_alerts:
          - exp_labels: {connector: "bad", severity: "warning"}
            exp_annotations: {summary: "The nodes have different settings for connector bad. Run `sluice cluster status`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_config_last_reload_successful{instance="good"}', values: '0x5 1x75'}
      - {series: 'sluice_config_last_reload_successful{instance="bad"}', values: '0x80'}
    alert_rule_test:
      - alertname: SluiceConfigRejected
        eval_time: 70m
        exp_alerts:
          - exp_labels: {instance: "bad", severity: "warning"}
            exp_annotations: {summary: "bad rejected a part of its configuration. Run `sluice reload --dry-run`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_certificate_expiring{instance="good"}', values: '0x40'}
      - {series: 'sluice_certificate_expiring{instance="bad"}', values: '1x40'}
      - {series: 'sluice_connector_state{instance="bad",connector="a",state="paused"}', values: '1x40'}
      - {series: 'sluice_connector_resource_conditions{instance="good",connector="a",code="i",severity="info"}', values: '1x40'}
      - {series: 'sluice_connector_resource_conditions{instance="bad",connector="a",code="w",severity="warning"}', values: '1x40'}
      - {series: 'sluice_connector_resource_conditions{instance="bad",connector="a",code="e",severity="error"}', values: '1x40'}
    alert_rule_test:
      - alertname: SluiceCertificateExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: "bad", severity: "warning"}
            exp_annotations: {summary: "The TLS certificate of bad expires soon, or has expired. Run `sluice status`."}
      - alertname: SluiceResourceWarning
        eval_time: 20m
        exp_alerts:
          - exp_labels: {connector: "a", code: "w", instance: "bad", severity: "warning"}
            exp_annotations: {summary: "Connector a reports w. Run `sluice why a`."}
      - alertname: SluiceResourceFailed
        eval_time: 20m
        exp_alerts:
          - exp_labels: {connector: "a", code: "e", instance: "bad", severity: "critical"}
            exp_annotations: {summary: "Connector a reports e. Run `sluice why a`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_config_changed_files{instance="good"}', values: '1x5 0x75'}
      - {series: 'sluice_config_changed_files{instance="bad"}', values: '1x30 0x50'}
      - {series: 'sluice_config_restart_required{instance="good"}', values: '0x80'}
      - {series: 'sluice_config_restart_required{instance="bad"}', values: '0x30 1x50'}
    alert_rule_test:
      - alertname: SluiceConfigNotApplied
        eval_time: 70m
        exp_alerts:
          - exp_labels: {instance: "bad", severity: "warning"}
            exp_annotations: {summary: "bad does not run the configuration on its disk. Run `sluice reload --dry-run`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_backend_up{instance="good"}', values: '1x80'}
      - {series: 'sluice_backend_up{instance="bad"}', values: '0x80'}
    alert_rule_test:
      - alertname: SluiceKafkaUnreachable
        eval_time: 70m
        exp_alerts:
          - exp_labels: {instance: "bad", severity: "critical"}
            exp_annotations: {summary: "bad cannot reach Kafka. Run `sluice cluster status`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_connector_state{instance="good",connector="a",state="retrying"}', values: '1x5 0x34'}
      - {series: 'sluice_connector_state{instance="good",connector="a",state="paused"}', values: '0x5 1x34'}
      - {series: 'sluice_connector_state{instance="bad",connector="a",state="retrying"}', values: '1x15 0x24'}
      - {series: 'sluice_connector_state{instance="bad",connector="a",state="stalled"}', values: '0x15 1x24'}
    alert_rule_test:
      - alertname: SluiceConnectorNotRunning
        eval_time: 20m
        exp_alerts:
          - exp_labels: {connector: "a", instance: "bad", severity: "warning"}
            exp_annotations: {summary: "Connector a has not run normally for 10 minutes. Run `sluice why a`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_consumer_group_lag_records{instance="good",group="busy",partition="0"}', values: '50x40'}
      - {series: 'sluice_consumer_group_committed_offset{instance="good",group="busy",partition="0"}', values: '0+10x40'}
      - {series: 'sluice_consumer_group_lag_records{instance="good",group="idle",partition="0"}', values: '0x40'}
      - {series: 'sluice_consumer_group_committed_offset{instance="good",group="idle",partition="0"}', values: '7x40'}
      - {series: 'sluice_consumer_group_lag_records{instance="bad",group="a",partition="0"}', values: '50+1x40'}
      - {series: 'sluice_consumer_group_committed_offset{instance="bad",group="a",partition="0"}', values: '7x40'}
    alert_rule_test:
      - alertname: SluiceGroupStalled
        eval_time: 30m
        exp_alerts:
          - exp_labels: {group: "a", instance: "bad", severity: "warning"}
            exp_annotations: {summary: "Consumer group a has lag and is not advancing. Run `sluice group describe`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_consumer_group_expired_records_total{instance="good",group="a",partition="0"}', values: '5x40'}
      - {series: 'sluice_consumer_group_expired_records_total{instance="bad",group="a",partition="0"}', values: '0x15 9x25'}
    alert_rule_test:
      - alertname: SluiceGroupRecordsExpired
        eval_time: 20m
        exp_alerts:
          - exp_labels: {group: "a", instance: "bad", severity: "critical"}
            exp_annotations: {summary: "Records were deleted before consumer group a committed them."}

  - interval: 1m
    input_series:
      - {series: 'sluice_connector_restarts_total{instance="good",connector="a"}', values: '0x10 1x30'}
      - {series: 'sluice_connector_restarts_total{instance="bad",connector="a"}', values: '0+1x40'}
    alert_rule_test:
      - alertname: SluiceConnectorRestarting
        eval_time: 20m
        exp_alerts:
          - exp_labels: {connector: "a", instance: "bad", severity: "warning"}
            exp_annotations: {summary: "Connector a restarts repeatedly. Run `sluice why a`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_sink_lag_seconds{instance="good",connector="a",topic="s/t",partition="0"}', values: '300x40'}
      - {series: 'sluice_sink_lag_seconds{instance="bad",connector="a",topic="s/t",partition="0"}', values: '901x40'}
    alert_rule_test:
      - alertname: SluiceSinkLagging
        eval_time: 20m
        exp_alerts:
          - exp_labels: {connector: "a", instance: "bad", severity: "warning"}
            exp_annotations: {summary: "Sink a is more than 15 minutes behind. Run `sluice why a`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_source_records_total{instance="good",connector="a",outcome="dead_lettered"}', values: '7x40'}
      - {series: 'sluice_source_records_total{instance="bad",connector="a",outcome="dead_lettered"}', values: '7x10 8x30'}
    alert_rule_test:
      - alertname: SluiceDeadLetters
        eval_time: 20m
        exp_alerts:
          - exp_labels: {connector: "a", instance: "bad", severity: "warning"}
            exp_annotations: {summary: "Connector a has new dead letters. Run `sluice dlq list a`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_sink_records_total{instance="good",connector="a",topic="s/t",partition="0",outcome="expired"}', values: '7x40'}
      - {series: 'sluice_sink_records_total{instance="bad",connector="a",topic="s/t",partition="0",outcome="expired"}', values: '7x10 8x30'}
    alert_rule_test:
      - alertname: SluiceRecordsExpired
        eval_time: 20m
        exp_alerts:
          - exp_labels: {connector: "a", instance: "bad", severity: "critical"}
            exp_annotations: {summary: "Retention deleted records before sink a read them."}

  - interval: 1m
    input_series:
      - {series: 'sluice_storage_low{instance="good"}', values: '0x40'}
      - {series: 'sluice_storage_low{instance="bad"}', values: '1x40'}
    alert_rule_test:
      - alertname: SluiceDiskFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: "bad", severity: "critical"}
            exp_annotations: {summary: "bad rejects records. Run `sluice status`, then free disk space or lower retention."}

  - interval: 1m
    input_series:
      - {series: 'sluice_partition_undelivered_deleted_total{instance="good",topic="s/good",partition="0"}', values: '0x40'}
      - {series: 'sluice_partition_undelivered_deleted_total{instance="bad",topic="s/t",partition="0"}', values: '0x10 5x30'}
    alert_rule_test:
      - alertname: SluiceUndeliveredRecordsDeleted
        eval_time: 20m
        exp_alerts:
          - exp_labels: {topic: "s/t", partition: "0", severity: "critical"}
            exp_annotations: {summary: "Retention or a purge deleted undelivered records of s/t. The daemon log names the sinks and the limit."}

  - interval: 1m
    input_series:
      - {series: 'sluice_partition_clock_behind_seconds{instance="good",topic="s/t",partition="0"}', values: '0x40'}
      - {series: 'sluice_partition_clock_behind_seconds{instance="bad",topic="s/t",partition="0"}', values: '3600x40'}
    alert_rule_test:
      - alertname: SluiceFutureTimestamps
        eval_time: 20m
        exp_alerts:
          - exp_labels: {topic: "s/t", partition: "0", instance: "bad", severity: "warning"}
            exp_annotations: {summary: "Records of s/t are dated in the future. Run `sluice doctor`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_cluster_member_disk_full{instance="good",member="a"}', values: '0x40'}
      - {series: 'sluice_cluster_member_disk_full{instance="bad",member="b"}', values: '1x40'}
    alert_rule_test:
      - alertname: SluiceMemberDiskFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {member: "b", severity: "critical"}
            exp_annotations: {summary: "The disk of node b is full. Run `sluice cluster status`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_cluster_member_clock_offset_seconds{instance="good",member="a"}', values: '2x40'}
      - {series: 'sluice_cluster_member_clock_offset_seconds{instance="bad",member="b"}', values: '-60x40'}
    alert_rule_test:
      - alertname: SluiceMemberClockWrong
        eval_time: 20m
        exp_alerts:
          - exp_labels: {member: "b", severity: "warning"}
            exp_annotations: {summary: "The clock of node b is wrong. Synchronize it."}

  - interval: 1m
    input_series:
      - {series: 'sluice_storage_free_bytes{instance="good"}', values: '1000-1x40'}
      - {series: 'sluice_storage_free_bytes{instance="bad"}', values: '1000-10x40'}
    alert_rule_test:
      - alertname: SluiceDiskFilling
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: "bad", severity: "warning"}
            exp_annotations: {summary: "The disk of bad will be full within 4 hours."}

  - interval: 1m
    input_series:
      - {series: 'sluice_partition_refused{instance="good",topic="s/t",partition="0"}', values: '0x40'}
      - {series: 'sluice_partition_refused{instance="bad",topic="s/t",partition="0"}', values: '1x40'}
      - {series: 'sluice_partition_unavailable{instance="good",topic="s/t",partition="0"}', values: '0x40'}
      - {series: 'sluice_partition_unavailable{instance="bad",topic="s/t",partition="0"}', values: '0x40'}
    alert_rule_test:
      - alertname: SluicePartitionOffline
        eval_time: 20m
        exp_alerts:
          - exp_labels: {topic: "s/t", partition: "0", instance: "bad", severity: "critical"}
            exp_annotations: {summary: "Partition s/t/0 is offline. See `sluice topic describe`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_log_scrub_damaged_segments{instance="good",topic="s/t",partition="0"}', values: '1 0x39'}
      - {series: 'sluice_log_scrub_damaged_segments{instance="bad",topic="s/t",partition="0"}', values: '1x40'}
    alert_rule_test:
      - alertname: SluiceCorruptSegment
        eval_time: 20m
        exp_alerts:
          - exp_labels: {topic: "s/t", partition: "0", instance: "bad", severity: "critical"}
            exp_annotations: {summary: "Partition s/t/0 has a corrupt segment. The daemon log names it."}

  - interval: 1m
    input_series:
      - {series: 'sluice_cluster_quorum{instance="good"}', values: '1x40'}
      - {series: 'sluice_cluster_quorum{instance="bad"}', values: '0x40'}
    alert_rule_test:
      - alertname: SluiceNoQuorum
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: "bad", severity: "critical"}
            exp_annotations: {summary: "bad cannot reach a majority. Run `sluice cluster status`."}

  - interval: 1m
    input_series:
      - {series: 'sluice_cluster_peer_up{instance="good",peer="b"}', values: '1x17 0x3'}
      - {series: 'sluice_cluster_peer_up{instance="bad",peer="b"}', values: '0x40'}
    alert_rule_test:
      - alertname: SluicePeerDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {peer: "b", instance: "bad", severity: "warning"}
            exp_annotations: {summary: "bad cannot reach node b."}

  - interval: 1m
    input_series:
      - {series: 'sluice_replica_lag_entries{instance="good",group="catalog"}', values: '5x40'}
      - {series: 'sluice_replica_lag_entries{instance="bad",group="catalog"}', values: '1001x40'}
    alert_rule_test:
      - alertname: SluiceReplicaLagging
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: "bad", severity: "warning"}
            exp_annotations: {summary: "bad is behind its primaries. Run `sluice cluster status --replicas`."}

  - interval: 1m
    input_series:
      - {series: 'up{instance="bad",job="sluice"}', values: '1x10 stale'}
    alert_rule_test:
      - {alertname: SluiceNotScraped, eval_time: 10m, exp_alerts: []}
      - alertname: SluiceNotScraped
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: "sluice", severity: "critical"}
            exp_annotations: {summary: "The scrape job sluice has no targets."}

  - interval: 1m
    input_series:
      - {series: 'sluice_connector_conditions{instance="good",connector="a",code="pipeline.disk_budget",severity="error"}', values: '1 stale'}
      - {series: 'sluice_connector_conditions{instance="bad",connector="a",code="pipeline.disk_budget",severity="error"}', values: '1x40'}
    alert_rule_test:
      - alertname: SluiceJobFillsDisk
        eval_time: 3m
        exp_alerts:
          - exp_labels: {connector: "a", instance: "bad", severity: "critical"}
            exp_annotations: {summary: "Source a is paused because its job fills the disk. Run `sluice why a`."}
