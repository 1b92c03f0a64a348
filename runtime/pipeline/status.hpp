// SPDX-License-Identifier: Apache-2.0
// What a connector says of itself: the one source of `connector list|status|why`, /ready and the metrics. Plain snapshots, taken by any
// thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "core/base/ids.hpp"
#include "core/client/types.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/pipeline/health/latency.hpp"
#include "runtime/plugin/conditions.hpp"
#include "runtime/plugin/host_table.hpp"

namespace sluice::pipeline {

// Derived from progress. `stalled` = lag > 0 or a call in flight, and no acknowledgement for stall_after. Idle at lag 0 is running.
enum class State : std::uint8_t { kStarting, kConnecting, kRunning, kRetrying, kStalled, kPaused, kStopping, kStopped, kError };
[[nodiscard]] std::string_view to_string(State state);

// What a source has told a one-off job. Several workers together show the highest value.
enum class Input : std::uint8_t {
  kFinished,  // the source has reached the end of its input, and its records are in the log
  kUnknown,   // the source cannot say, or the job is not one-off
  kPending,
};

// The condition of a source that waits for a sink.
inline constexpr std::string_view kSinkBehindCode = "pipeline.sink_behind";
// The condition of a source that waits because its job holds too much of a nearly full disk.
inline constexpr std::string_view kDiskBudgetCode = "pipeline.disk_budget";
[[nodiscard]] inline bool holds_source_back(const plugin::Condition& condition) {
  return condition.code == kSinkBehindCode || condition.code == kDiskBudgetCode;
}

// The last thing that went wrong, as the plugin or the host said it; secrets masked, valid UTF-8, bounded.
struct Problem {
  std::string outcome_class;  // transient, permanent, ambiguous, invalid_config, cancelled, fatal
  std::string scope;          // record, connector
  std::string code;
  std::string text;
  std::string hint;
  std::int32_t http_status = 0;
  TimestampUs at;
};

// Per partition of a sink's input. in = delivered + filtered + skipped + dead_lettered + expired + pending, pending counted from the
// queues.
struct PartitionStatus {
  client::TopicName topic;
  PartitionIndex partition;
  Epoch epoch;
  Offset start_offset;
  Offset committed_next;
  Offset high_watermark;
  std::uint64_t pending = 0;  // read from the log, not yet committed
  client::Accounting accounting;
  std::uint64_t lag_records = 0;         // in [committed_next, high_watermark); see show_lag()
  std::optional<TimestampUs> oldest_at;  // when the log took the first uncommitted record, or one read just before it
  double lag_seconds = 0;                // age of the first uncommitted record; 0 if there is none
  std::uint32_t attempts = 0;            // of the batch being retried
  std::optional<TimestampUs> next_retry_at;
  std::optional<Problem> problem;  // why this partition waits

  [[nodiscard]] std::uint64_t committed_records() const { return accounting.sum() - accounting.gap; }
};

// By which they are shown.
[[nodiscard]] inline auto place_of(const PartitionStatus& shown) {
  return std::tuple(shown.topic.stream, shown.topic.topic, shown.partition);
}

// What the log holds of a source.
struct SourceStates {
  // By split; a source without splits has one state, without a name. One with splits may have it, too, from the time before it had them.
  std::map<std::string, client::SourceState> newest{};
  partition::ForgottenSplits forgotten{};
};

// How far one split of a source was read, as the log knows it. A source without splits has one, without a name.
struct SplitStatus {
  std::string name;
  std::optional<std::uint32_t> worker{};  // the instance that reads it; absent: it has ended, or waits
  std::uint64_t state_sequence = 0;
  std::uint64_t in = 0;
  client::Accounting accounting{};  // `delivered` = appended

  void show(const client::SourceState& state) {
    state_sequence = state.sequence;
    in = state.in;
    accounting = state.accounting;
  }
};

struct SourceStatus {
  std::uint64_t in = 0;
  client::Accounting accounting{};  // `delivered` = appended
  std::uint64_t state_sequence = 0;
  std::vector<SplitStatus> splits{};  // by name; the above are their sums
};

struct ConnectorStatus {
  std::string key;
  std::optional<config::ConnectorType> type;  // absent: a definition that was rejected
  std::string plugin;
  std::string plugin_version;
  bool enabled = true;
  State state = State::kStarting;
  TimestampUs since;
  std::optional<Problem> last_error;
  std::string config_rejected{};  // see DesiredConnector
  std::optional<TimestampUs> next_retry_at;
  std::optional<TimestampUs> last_success_at;
  std::uint64_t retries = 0;
  std::uint32_t connect_attempts = 0;  // that failed so far, the plugin's own included; 0 once connected
  std::uint64_t nacks = 0;
  std::uint64_t possible_duplicates = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  std::uint64_t queue_records = 0;
  std::uint64_t queue_bytes = 0;
  std::uint32_t restarts = 0;
  std::optional<SourceStatus> source;
  std::vector<PartitionStatus> partitions;  // sinks
  std::vector<plugin::PluginMetric> plugin_metrics;
  std::vector<plugin::Condition> conditions{};  // current and lasting ones
  std::chrono::nanoseconds idle_for{0};         // sources: how long every poll has been empty
  std::vector<plugin::TableStatus> tables{};    // that the plugin currently reports, by name
  Input input = Input::kUnknown;                // sources
  bool recovery_is_overdue = false;             // the connector has not run steadily for `stall_after`, and is not paused
  StageHistograms latencies{};
  std::vector<plugin::Condition> resource_conditions{};  // those of `conditions` that a periodic check has found
};

}  // namespace sluice::pipeline
