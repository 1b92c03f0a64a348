# SPDX-License-Identifier: Apache-2.0
# Each case has all the symptoms of a fault, and counts the alerts that fire at any time in 80 minutes. No case has the series `up`.
rule_files: [../../../deploy/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - name: A paused or disabled sink with a backlog and a lasting condition
    interval: 1m
    input_series:
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="paused"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="warning"}', values: '1x80'}
      - {series: 'sluice_sink_lag_seconds{instance="n1",connector="a",topic="s/t",partition="0"}', values: '0+60x80'}
      - {series: 'sluice_connector_state{instance="n1",connector="b",state="stopped"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="b",health="failing"}', values: '1x80'}
      - {series: 'sluice_sink_lag_seconds{instance="n1",connector="b",topic="s/t",partition="0"}', values: '0+60x80'}
    promql_expr_test:
      - expr: &fired count by (alertname) (max_over_time(ALERTS{alertstate="firing", alertname!="SluiceNotScraped"}[80m]))
        eval_time: 80m
        exp_samples: []

  - name: A short outage of the target
    interval: 1m
    input_series:
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="retrying"}', values: '1x2 0x78'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x2 0x78'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="healthy"}', values: '0x2 1x78'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples: []

  - name: A connector that has stopped with an error
    interval: 1m
    input_series:
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="error"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x80'}
      - {series: 'sluice_sink_lag_seconds{instance="n1",connector="a",topic="s/t",partition="0"}', values: '0+60x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceConnectorFailed"}', value: 1}

  - name: A source that is paused because its job fills the disk
    interval: 1m
    input_series:
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="stalled"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x80'}
      - {series: 'sluice_connector_conditions{instance="n1",connector="a",code="pipeline.disk_budget",severity="error"}', values: '1x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceJobFillsDisk"}', value: 1}

  - name: A long outage of the target
    interval: 1m
    input_series:
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="retrying"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x80'}
      - {series: 'sluice_sink_lag_seconds{instance="n1",connector="a",topic="s/t",partition="0"}', values: '0+60x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceConnectorFailing"}', value: 1}

  - name: A restart loop that ends
    interval: 1m
    input_series:
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="starting"}', values: '1x20 0x60'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x20 0x60'}
      - {series: 'sluice_connector_restarts_total{instance="n1",connector="a"}', values: '0+5x20 100x60'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceConnectorFailing"}', value: 1}

  - name: A health that alternates between warning and failing
    interval: 1m
    input_series:
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="warning"}', values: '1 0 1 0 1 0 1 0 1 0 1 0 1 0'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '0 1 0 1 0 1 0 1 0 1 0 1 0 1 0'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceConnectorWarning"}', value: 1}

  - name: A rejected edit, beside a connector that also has a warning condition
    interval: 1m
    input_series:
      - {series: 'sluice_config_last_reload_successful{instance="n1"}', values: '0x80'}
      - {series: 'sluice_config_changed_files{instance="n1"}', values: '1x80'}
      - {series: 'sluice_config_restart_required{instance="n1"}', values: '0x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="warning"}', values: '1x80'}
      - {series: 'sluice_connector_config_rejected{instance="n1",connector="a"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="b",health="warning"}', values: '1x80'}
      - {series: 'sluice_connector_config_rejected{instance="n1",connector="b"}', values: '1x80'}
      - {series: 'sluice_connector_conditions{instance="n1",connector="b",code="c",severity="warning"}', values: '1x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceConfigRejected"}', value: 1}
          - {labels: '{alertname="SluiceConnectorWarning"}', value: 1}

  - name: A full disk in a cluster
    interval: 1m
    input_series:
      - {series: 'sluice_storage_low{instance="n1"}', values: '1x80'}
      - {series: 'sluice_storage_free_bytes{instance="n1"}', values: '1000-500x2 0x78'}
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="running"}', values: '0x80'}
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="retrying"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x80'}
      - {series: 'sluice_sink_lag_seconds{instance="n1",connector="a",topic="s/t",partition="0"}', values: '0+60x80'}
      - {series: 'sluice_replica_lag_entries{instance="n1",group="catalog"}', values: '2000x80'}
      - {series: 'sluice_partition_refused{instance="n1",topic="s/t",partition="0"}', values: '0x80'}
      - {series: 'sluice_partition_unavailable{instance="n1",topic="s/t",partition="0"}', values: '1x80'}
      - {series: 'sluice_cluster_member_disk_full{instance="n1",member="n1"}', values: '1x80'}
      - {series: 'sluice_cluster_member_disk_full{instance="n2",member="n1"}', values: '1x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceDiskFull"}', value: 1}

  - name: A full disk, a held table on the same node and a failure on another node
    interval: 1m
    input_series:
      - {series: 'sluice_storage_low{instance="n1"}', values: '1x80'}
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="running"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x80'}
      - {series: 'sluice_connector_state{instance="n2",connector="b",state="running"}', values: '0x80'}
      - {series: 'sluice_connector_health{instance="n2",connector="b",health="failing"}', values: '1x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceDiskFull"}', value: 1}
          - {labels: '{alertname="SluiceConnectorFailing"}', value: 2}

  - name: A connector that still fails after the disk has space again
    interval: 1m
    input_series:
      - {series: 'sluice_storage_low{instance="n1"}', values: '1x20 0x60'}
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="running"}', values: '0x80'}
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="error"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceDiskFull"}', value: 1}
          - {labels: '{alertname="SluiceConnectorFailed"}', value: 1}

  - name: A lost quorum
    interval: 1m
    input_series:
      - {series: 'sluice_cluster_quorum{instance="n1"}', values: '0x80'}
      - {series: 'sluice_cluster_peer_up{instance="n1",peer="n2"}', values: '0x80'}
      - {series: 'sluice_connector_unavailable{instance="n1",connector="b"}', values: '1x80'}
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="running"}', values: '0x80'}
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="retrying"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x80'}
      - {series: 'sluice_partition_refused{instance="n1",topic="s/t",partition="0"}', values: '0x80'}
      - {series: 'sluice_partition_unavailable{instance="n1",topic="s/t",partition="0"}', values: '1x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceNoQuorum"}', value: 1}

  - name: An outage of Kafka
    interval: 1m
    input_series:
      - {series: 'sluice_backend_up{instance="n1"}', values: '0x80'}
      - {series: 'sluice_connector_unavailable{instance="n1",connector="b"}', values: '1x80'}
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="running"}', values: '0x80'}
      - {series: 'sluice_connector_state{instance="n1",connector="a",state="retrying"}', values: '1x80'}
      - {series: 'sluice_connector_health{instance="n1",connector="a",health="failing"}', values: '1x80'}
      - {series: 'sluice_partition_refused{instance="n1",topic="s/t",partition="0"}', values: '0x80'}
      - {series: 'sluice_partition_unavailable{instance="n1",topic="s/t",partition="0"}', values: '1x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceKafkaUnreachable"}', value: 1}

  - name: Retention that deletes undelivered records on two replicas
    interval: 1m
    input_series:
      - {series: 'sluice_partition_undelivered_deleted_total{instance="n1",topic="s/t",partition="0"}', values: '0x10 5x70'}
      - {series: 'sluice_partition_undelivered_deleted_total{instance="n2",topic="s/t",partition="0"}', values: '0x10 5x70'}
      - {series: 'sluice_sink_records_total{instance="n1",connector="a",topic="s/t",partition="0",outcome="expired"}', values: '0x12 5x68'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceUndeliveredRecordsDeleted"}', value: 1}

  - name: A full disk and a wrong clock of a member that is not scraped
    interval: 1m
    input_series:
      - {series: 'sluice_cluster_member_disk_full{instance="n1",member="n3"}', values: '1x80'}
      - {series: 'sluice_cluster_member_disk_full{instance="n2",member="n3"}', values: '1x80'}
      - {series: 'sluice_cluster_member_clock_offset_seconds{instance="n1",member="n3"}', values: '60x80'}
      - {series: 'sluice_cluster_member_clock_offset_seconds{instance="n2",member="n3"}', values: '60x80'}
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="SluiceMemberDiskFull"}', value: 1}
          - {labels: '{alertname="SluiceMemberClockWrong"}', value: 1}
