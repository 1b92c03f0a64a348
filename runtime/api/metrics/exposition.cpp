// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/metrics/exposition.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <utility>

#include "runtime/api/metrics/families.hpp"

#include "core/client/types.hpp"
#include "runtime/pipeline/health/health.hpp"

namespace sluice::metrics {

using pipeline::ConnectorStatus;
using pipeline::PartitionStatus;
using pipeline::State;

namespace {

constexpr std::array kStates{State::kStarting, State::kConnecting, State::kRunning, State::kRetrying, State::kStalled,
                             State::kPaused,   State::kStopping,   State::kStopped, State::kError};

// Plugins choose their condition codes and table states, so both labels have a limit. The rest is counted under kOtherLabelValue.
constexpr std::size_t kConditionSeriesMax = 16;
constexpr std::string_view kOtherLabelValue = "other";
constexpr auto kTableStateLabels = std::to_array<std::string_view>({"waiting", "snapshot", "streaming", "held", kOtherLabelValue});

Labels connector_labels(const ConnectorStatus& connector) {
  Labels labels{{"connector", connector.key}};
  if (connector.type) labels.emplace_back("type", *connector.type == config::ConnectorType::kSource ? "source" : "sink");
  return labels;
}

Labels with(Labels labels, std::string name, std::string value) {
  labels.emplace_back(std::move(name), std::move(value));
  return labels;
}

double seconds(TimestampUs time) {
  return static_cast<double>(time.value()) / 1e6;
}

void add_buckets(Families& out, std::size_t family, const Labels& labels,
                 const std::vector<std::pair<const char*, std::uint64_t>>& buckets) {
  for (const auto& [outcome, count] : buckets) out.add(family, with(labels, "outcome", outcome), count);
}

void expose_connectors(Families& out, const std::vector<ConnectorStatus>& connectors) {
  const auto state = out.gauge("sluice_connector_state", "1 for the state the connector is in, 0 for every other.");
  const auto retries = out.counter("sluice_connector_retries_total", "Retries of writes, polls and connection checks.");
  const auto nacks = out.counter("sluice_connector_nacks_total", "Source batches that the log rejected.");
  const auto duplicates =
      out.counter("sluice_connector_possible_duplicates_total", "Records sent again after an attempt whose outcome is unknown.");
  const auto restarts = out.counter("sluice_connector_restarts_total", "Restarts by policy or by an operator.");
  const auto bytes_in = out.counter("sluice_connector_bytes_in_total", "Bytes of records taken from the source, or read from the log.");
  const auto bytes_out = out.counter("sluice_connector_bytes_out_total", "Bytes of records appended to the log, or accepted by the sink.");
  const auto queue_records = out.gauge("sluice_connector_queue_records", "Records between the log and the back end.");
  const auto queue_bytes = out.gauge("sluice_connector_queue_bytes", "Bytes between the log and the back end.");
  const auto success = out.gauge("sluice_connector_last_success_timestamp_seconds", "When records were last delivered durably.");
  const auto plugin_events = out.counter("sluice_plugin_events_total", "Counters reported by the plugin, by name.");
  const auto plugin_value = out.gauge("sluice_plugin_value", "Values reported by the plugin, by name.");
  for (const ConnectorStatus& connector : connectors) {
    const Labels labels = connector_labels(connector);
    for (const State each : kStates)
      out.add(state, with(labels, "state", std::string(pipeline::to_string(each))), connector.state == each ? 1 : 0);
    out.add(retries, labels, connector.retries);
    out.add(nacks, labels, connector.nacks);
    out.add(duplicates, labels, connector.possible_duplicates);
    out.add(restarts, labels, connector.restarts);
    out.add(bytes_in, labels, connector.bytes_in);
    out.add(bytes_out, labels, connector.bytes_out);
    out.add(queue_records, labels, connector.queue_records);
    out.add(queue_bytes, labels, connector.queue_bytes);
    if (connector.last_success_at) out.add(success, labels, seconds(*connector.last_success_at));
    for (const plugin::PluginMetric& metric : connector.plugin_metrics) {
      Labels of_metric = with(labels, "name", metric.name);
      if (metric.worker) of_metric.emplace_back("worker", std::to_string(*metric.worker));
      if (metric.is_counter) out.add(plugin_events, of_metric, metric.value);
      out.add(plugin_value, of_metric, metric.value);  // counters too: existing dashboards query them here
    }
  }
}

// The most severe codes get their own series. The choice does not depend on the order of the conditions, so it is stable between scrapes.
void add_condition_counts(Families& out, std::size_t family, const Labels& labels, const std::vector<plugin::Condition>& conditions) {
  std::map<plugin::Severity, std::map<std::string_view, std::size_t>, std::greater<>> counts;
  for (const plugin::Condition& condition : conditions) ++counts[condition.severity][condition.code];
  std::size_t named = 0;
  for (const auto& [severity, by_code] : counts) {
    const std::string severity_name(plugin::to_string(severity));
    const auto add = [&](std::string_view code, std::size_t count) {
      out.add(family, with(with(labels, "code", std::string(code)), "severity", severity_name), count);
    };
    std::size_t others = 0;
    for (const auto& [code, count] : by_code) {
      if (named == kConditionSeriesMax || code == kOtherLabelValue) {
        others += count;
      } else {
        add(code, count);
        ++named;
      }
    }
    if (others > 0) add(kOtherLabelValue, others);
  }
}

void add_table_counts(Families& out, std::size_t family, const Labels& labels, const std::vector<plugin::TableStatus>& tables) {
  if (tables.empty()) return;
  std::map<std::string_view, std::size_t> counts;
  for (const plugin::TableStatus& table : tables) {
    const bool is_known = std::ranges::count(kTableStateLabels, std::string_view(table.state)) > 0;
    ++counts[is_known ? std::string_view(table.state) : kOtherLabelValue];
  }
  for (const std::string_view state : kTableStateLabels) out.add(family, with(labels, "state", std::string(state)), counts[state]);
}

// A connector that was never verified has no series.
void add_equal_times(Families& out, std::size_t family, const Labels& labels, const std::vector<plugin::TableStatus>& tables) {
  if (std::ranges::all_of(tables, [](const plugin::TableStatus& table) { return table.equal_at_us == 0; })) return;
  std::map<std::string_view, std::int64_t> seconds;  // masked names can repeat
  for (const plugin::TableStatus& table : tables) seconds[table.name] = table.equal_at_us / 1'000'000;
  for (const auto& [name, time] : seconds) out.add(family, with(labels, "table", std::string(name)), time);
}

void expose_health(Families& out, const std::vector<ConnectorStatus>& connectors) {
  const auto health = out.gauge("sluice_connector_health", "1 for the connector's health, 0 for every other value.");
  const auto conditions = out.gauge("sluice_connector_conditions", "Current and lasting conditions, by code and severity.");
  const auto resources = out.gauge("sluice_connector_resource_conditions", "The conditions that periodic checks have found.");
  const auto tables = out.gauge("sluice_connector_tables", "Tables that the connector reports, by state.");
  const auto equal =
      out.gauge("sluice_table_last_equal_timestamp_seconds", "When a mirrored table was last found equal to its source; 0 if never.");
  for (const ConnectorStatus& connector : connectors) {
    const Labels labels = connector_labels(connector);
    const pipeline::Health current = pipeline::health_of(connector).health;
    for (const pipeline::Health each : pipeline::kHealths) {
      out.add(health, with(labels, "health", std::string(pipeline::to_string(each))), current == each ? 1 : 0);
    }
    add_condition_counts(out, conditions, labels, connector.conditions);
    add_condition_counts(out, resources, labels, connector.resource_conditions);
    add_table_counts(out, tables, labels, connector.tables);
    add_equal_times(out, equal, labels, connector.tables);
  }
}

// Whether every connector of this type has the stage. Only some have transforms, and only some sinks are flushed.
bool is_mandatory_stage(pipeline::Stage stage, config::ConnectorType type) {
  if (type == config::ConnectorType::kSink) return stage == pipeline::Stage::kWrite;
  return stage == pipeline::Stage::kPoll || stage == pipeline::Stage::kAppend;
}

// The serializer adds the bucket +Inf from the count.
prometheus::ClientMetric::Histogram cumulative_histogram(const pipeline::LatencyHistogram& latencies) {
  prometheus::ClientMetric::Histogram out{.sample_count = latencies.count, .sample_sum = latencies.sum_seconds, .bucket = {}};
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < pipeline::LatencyHistogram::kBoundsSeconds.size(); ++i) {
    count += latencies.buckets[i];
    out.bucket.push_back({.cumulative_count = count, .upper_bound = pipeline::LatencyHistogram::kBoundsSeconds[i]});
  }
  return out;
}

void expose_latencies(Families& out, const std::vector<ConnectorStatus>& connectors) {
  const auto duration = out.histogram("sluice_connector_stage_duration_seconds", "Time that a batch spends in each stage.");
  for (const ConnectorStatus& connector : connectors) {
    if (!connector.type) continue;
    for (std::size_t i = 0; i < pipeline::kStageNames.size(); ++i) {
      const pipeline::LatencyHistogram& latencies = connector.latencies[i];
      if (latencies.count == 0 && !is_mandatory_stage(static_cast<pipeline::Stage>(i), *connector.type)) continue;
      const Labels labels = with(connector_labels(connector), "stage", std::string(pipeline::kStageNames[i]));
      out.add_histogram(duration, labels, cumulative_histogram(latencies));
    }
  }
}

void expose_sources(Families& out, const std::vector<ConnectorStatus>& connectors) {
  const auto in = out.counter("sluice_source_records_in_total", "Records taken from the source.");
  const auto records = out.counter("sluice_source_records_total", "Source records by outcome.");
  const auto split_in = out.counter("sluice_source_split_records_in_total", "Records taken from a split of the source.");
  const auto split_read = out.gauge("sluice_source_split_read", "1 if an instance reads the split, 0 if it has ended or waits for one.");
  for (const ConnectorStatus& connector : connectors) {
    if (!connector.source) continue;
    const pipeline::SourceStatus& source = *connector.source;
    const Labels labels{{"connector", connector.key}};
    out.add(in, labels, source.in);
    add_buckets(out, records, labels,
                {{"appended", source.accounting.delivered},
                 {"filtered", source.accounting.filtered},
                 {"skipped", source.accounting.skipped},
                 {"dead_lettered", source.accounting.dead_lettered}});
    for (const pipeline::SplitStatus& split : source.splits) {
      if (split.name.empty()) continue;
      out.add(split_in, with(labels, "split", split.name), split.in);
      out.add(split_read, with(labels, "split", split.name), split.worker ? 1 : 0);
    }
  }
}

void expose_sinks(Families& out, const std::vector<ConnectorStatus>& connectors) {
  const auto in = out.counter("sluice_sink_records_in_total", "Committed records of a sink: the sum of its outcomes, without offset gaps.");
  const auto records = out.counter("sluice_sink_records_total", "Sink records by outcome.");
  const auto pending = out.gauge("sluice_sink_pending_records", "Records read and not yet committed.");
  const auto committed = out.gauge("sluice_sink_committed_offset", "First offset that is not committed.");
  const auto lag = out.gauge("sluice_sink_lag_records", "Records in the log that are not committed.");
  const auto lag_seconds = out.gauge("sluice_sink_lag_seconds", "Age of the first record that is not committed; 0 if there is none.");
  const auto attempts = out.gauge("sluice_sink_attempts", "Attempts of the batch that is being retried; 0 if none is.");
  for (const ConnectorStatus& connector : connectors) {
    for (const PartitionStatus& partition : connector.partitions) {
      const Labels labels{{"connector", connector.key},
                          {"topic", client::to_string(partition.topic)},
                          {"partition", std::to_string(partition.partition.value())}};
      const client::Accounting& sums = partition.accounting;
      // Without what is pending: it is read again after a restart, and a counter may not go back.
      out.add(in, labels, partition.committed_records());
      add_buckets(out, records, labels,
                  {{"delivered", sums.delivered},
                   {"filtered", sums.filtered},
                   {"skipped", sums.skipped},
                   {"dead_lettered", sums.dead_lettered},
                   {"expired", sums.expired},
                   {"gap", sums.gap}});
      out.add(pending, labels, partition.pending);
      out.add(committed, labels, partition.committed_next.value());
      out.add(lag, labels, partition.lag_records);
      out.add(lag_seconds, labels, partition.lag_seconds);
      out.add(attempts, labels, partition.attempts);
    }
  }
}

void expose_compaction(Families& out, const std::vector<client::TopicInfo>& topics) {
  const auto end = out.gauge("sluice_compaction_end_offset", "The offsets below it are compacted.");
  const auto passes = out.counter("sluice_compaction_passes_total", "Finished compaction passes of the partition.");
  const auto removed = out.counter("sluice_compaction_removed_records_total", "Records that compaction has removed from the partition.");
  const auto failures = out.counter("sluice_compaction_failures_total", "Compaction passes that failed on this node.");
  const auto failing = out.gauge("sluice_compaction_failing", "1 if the last compaction pass on this node failed.");
  for (const client::TopicInfo& topic : topics) {
    if (topic.options.cleanup == metadata::Cleanup::kDelete) continue;
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.refused) continue;
      const Labels labels{{"topic", client::to_string(topic.name)}, {"partition", std::to_string(partition.index.value())}};
      out.add(end, labels, partition.compaction.end.value());
      out.add(passes, labels, partition.compaction.passes);
      out.add(removed, labels, partition.compaction.removed);
      out.add(failures, labels, partition.compaction.failures);
      out.add(failing, labels, partition.compaction.error ? 1 : 0);
    }
  }
}

void expose_topics(Families& out, const std::vector<client::TopicInfo>& topics) {
  const auto first = out.gauge("sluice_partition_first_offset", "The earliest offset that may be read.");
  const auto next = out.gauge("sluice_partition_next_offset", "The end of the log, which includes records behind an open transaction.");
  const auto size = out.gauge("sluice_partition_size_bytes", "Bytes of the partition's log files.");
  const auto refused = out.gauge("sluice_partition_refused", "1 if the partition is not served until an operator acts.");
  const auto unavailable =
      out.gauge("sluice_partition_unavailable", "1 if this node cannot read the partition now and the daemon is retrying.");
  const auto scrubbed =
      out.counter("sluice_log_scrub_bytes_total", "Bytes of complete segments that the scrub has checked since the start.");
  const auto due = out.gauge("sluice_log_scrub_due_segments", "Complete segments that the scrub has not checked for its interval.");
  const auto damaged = out.gauge("sluice_log_scrub_damaged_segments", "Complete segments in which the scrub has found damage.");
  const auto deleted =
      out.counter("sluice_partition_undelivered_deleted_total", "Records that retention or a purge deleted before delivery.");
  const auto behind = out.gauge("sluice_partition_clock_behind_seconds", "How far the newest entry is dated in the future; 0 up to 10 s.");
  for (const client::TopicInfo& topic : topics) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      const Labels labels{{"topic", client::to_string(topic.name)}, {"partition", std::to_string(partition.index.value())}};
      const bool tried_again = partition.refused && partition.refused->kind() == ErrorKind::kRetry;
      out.add(refused, labels, partition.refused && !tried_again ? 1 : 0);
      out.add(unavailable, labels, tried_again ? 1 : 0);
      if (partition.refused) continue;
      out.add(first, labels, partition.first_offset.value());
      out.add(next, labels, partition.next_offset.value());
      out.add(size, labels, partition.size_bytes);
      out.add(deleted, labels, partition.undelivered_deleted);
      out.add(behind, labels, std::chrono::duration<double>(partition.clock_behind).count());
      out.add(scrubbed, labels, partition.scrub.bytes);
      out.add(due, labels, partition.scrub.due_segments);
      out.add(damaged, labels, partition.scrub.damage.size());
    }
  }
}

}  // namespace

std::string expose(const Snapshot& snapshot) {
  Families out;
  out.add(out.gauge("sluice_build_info", "1, with the version of the daemon."), {{"version", snapshot.version}}, 1);
  out.add(out.counter("sluice_log_warnings_total",
                      "Log maintenance failures that lost no records, such as a failed checkpoint or file removal."),
          {}, snapshot.log_warnings);
  out.add(out.gauge("sluice_storage_free_bytes", "Free space on the file system of the data directory."), {}, snapshot.storage.free_bytes);
  out.add(
      out.gauge("sluice_storage_low", "1 if records are rejected for lack of disk space, 2 if offset commits and catalog changes are too."),
      {},
      snapshot.storage.takes_messages     ? 0
      : snapshot.storage.takes_operations ? 1
                                          : 2);
  expose_connectors(out, snapshot.connectors);
  expose_health(out, snapshot.connectors);
  expose_latencies(out, snapshot.connectors);
  expose_sources(out, snapshot.connectors);
  expose_sinks(out, snapshot.connectors);
  expose_topics(out, snapshot.topics);
  expose_compaction(out, snapshot.topics);
  return out.text();
}

}  // namespace sluice::metrics
