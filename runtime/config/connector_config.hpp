// SPDX-License-Identifier: Apache-2.0
// A connector's definition after validation: what connectors.d/*.toml says, with defaults filled in. Plain values, no TOML.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/base/ids.hpp"
#include "core/client/topic.hpp"

namespace sluice::config {

enum class ConnectorType : std::uint8_t { kSource, kSink };

// Where a value came from, for messages: "connectors.d/orders.toml:12:5" or "environment variable SLUICE__…".
struct Origin {
  std::string file;            // empty for an environment variable
  std::uint32_t line = 0;      // 1-based
  std::uint32_t column = 0;    // 1-based
  std::string variable;        // name of the environment variable, or empty
  std::string job_table{};     // of an end of a job as a whole: its table, such as "sinks.archive"
  std::string derived_from{};  // of a value that another key stands for: that key, such as "sink.url"
  friend bool operator==(const Origin&, const Origin&) = default;
};
[[nodiscard]] std::string to_string(const Origin& origin);

struct StartEarliest {
  friend bool operator==(const StartEarliest&, const StartEarliest&) = default;
};
struct StartLatest {
  friend bool operator==(const StartLatest&, const StartLatest&) = default;
};
using StartFrom = std::variant<StartEarliest, StartLatest, TimestampUs>;

enum class Ordering : std::uint8_t { kPartition, kKey, kNone };
enum class Disposition : std::uint8_t { kStop, kSkip, kDeadLetter };

// How long transient record failures are retried before `then` applies. Both absent = unlimited.
struct TransientPolicy {
  std::optional<std::uint32_t> attempts_max;
  std::optional<std::chrono::milliseconds> duration_max;
  Disposition then = Disposition::kStop;
  friend bool operator==(const TransientPolicy&, const TransientPolicy&) = default;
};

struct FailureConfig {
  TransientPolicy transient;
  Disposition record = Disposition::kDeadLetter;
  double dead_letter_ratio_max = 0.5;  // of the last 1000 outcomes, judged once there are 100
  TimestampUs gaps_acknowledged_before{};
  std::optional<client::TopicName> dead_letter_copies{};  // sinks: dead_letter.kafka_topic
  std::string connect_name{};                             // empty: the copies get no headers
  bool restarts_after_ratio = false;                      // the restart policy covers a sink that dead_letter_ratio_max has stopped
  friend bool operator==(const FailureConfig&, const FailureConfig&) = default;
};

struct BatchingConfig {
  std::uint32_t records_max = 1000;
  std::uint64_t bytes_max = 4ULL << 20;
  std::chrono::milliseconds linger{0};
  std::uint64_t unacked_records_max = 10'000;  // sinks: accepted but not yet durable, per partition
  std::uint64_t unacked_bytes_max = 64ULL << 20;
  std::chrono::milliseconds flush_interval{0};  // synchronous sinks; 0 = when idle, and every second
  std::chrono::milliseconds min_interval{50};
  bool records_is_default = false;  // the configuration leaves the limit out
  bool unacked_records_is_default = false;
  bool flush_interval_is_default = false;
  friend bool operator==(const BatchingConfig&, const BatchingConfig&) = default;
};

// After a connector has failed (never after outcomes of class invalid_config or fatal).
struct RestartConfig {
  bool enabled = true;
  std::chrono::milliseconds base_delay{1000};
  std::chrono::milliseconds max_delay{60'000};
  friend bool operator==(const RestartConfig&, const RestartConfig&) = default;
};

// Where the plugin runs.
enum class Isolation : std::uint8_t { kInProcess, kProcess };

// For isolation = "process".
struct ProcessConfig {
  std::uint64_t memory_bytes_max = 1ULL << 30;
  std::chrono::milliseconds call_timeout{60'000};
  friend bool operator==(const ProcessConfig&, const ProcessConfig&) = default;
};

struct StreamConfig {
  client::TopicName name;
  client::TopicOptions topic;                            // used when the connector makes the topic
  std::map<std::string, std::string> written_options{};  // the topic options that the definition sets, as in option_texts()
  friend bool operator==(const StreamConfig&, const StreamConfig&) = default;
};

// A file that the connector reads when it starts, such as a certificate.
struct ReferencedFile {
  std::string setting{};  // such as "plugin_config.tls.ca_file", or kSecretFileSetting
  std::string path{};
  std::string version{};  // see file_version()
  friend bool operator==(const ReferencedFile&, const ReferencedFile&) = default;
};
inline constexpr std::string_view kSecretFileSetting = "${file:}";

// Other forms of a configuration. They take no part in a comparison.
struct LoadedForms {
  std::string file_text{};  // not masked; empty for a stored definition
  std::string settings{};   // see settings_text(); holds secrets
  std::string settings_without_secrets{};
  std::string expansion{};     // the document as JSON, with what its job and its edition add; not masked, and references are not resolved
  std::string job{};           // its name, if `file_text` is a job file
  std::string job_data_dir{};  // in a job set: the data directory with this connector's log
  std::vector<std::string> notes{};  // of a job's first connector: the changes that the job does not follow
  friend bool operator==(const LoadedForms& /*left*/, const LoadedForms& /*right*/) { return true; }
};

// The plugin that this node found and validated for a connector, and would start. It is no part of LoadedForms, so nodes with different
// plugins still agree on the settings. runtime/base/plugin_version.hpp compares versions.
struct ResolvedPlugin {
  std::string file{};
  std::string version{};
  std::string code_digest{};        // see PluginDescription
  std::uint32_t state_version = 0;  // of the connector; 0 for a sink
  friend bool operator==(const ResolvedPlugin&, const ResolvedPlugin&) = default;
};

// The schedule on which the daemon compares a mirror sink's tables with their source.
struct VerifyConfig {
  std::chrono::milliseconds interval{0};  // 0 = no schedule
  std::uint64_t rows_per_second = 0;      // 0 = no limit
  bool repair = false;
  friend bool operator==(const VerifyConfig&, const VerifyConfig&) = default;
};

// One of the settings that identify a source's server, as digests that do not depend on credentials.
struct OriginDigest {
  std::vector<std::string> hosts{};
  std::string resource{};
  friend bool operator==(const OriginDigest&, const OriginDigest&) = default;
};
using SourceOrigin = std::map<std::string, OriginDigest>;  // by setting

// What the plugin's job declaration means for a connector's settings and edition.
struct Safeguards {
  SourceOrigin origin{};
  bool stops_at_new_origin = false;  // otherwise the source warns
  bool stops_at_truncation = false;  // of a source's dead letter
  bool has_local_setting = false;    // which makes the connector node-local
  friend bool operator==(const Safeguards&, const Safeguards&) = default;
};

inline constexpr std::string_view kEveryNode = "*";

struct ConnectorConfig {
  std::string key;  // [a-z][a-z0-9]*(_[a-z0-9]+)*, ≤ 64
  ConnectorType type = ConnectorType::kSource;
  std::string plugin;     // an id in the plugin search path, or a path
  std::string connector;  // id inside the plugin; empty = the plugin's only connector of this type
  bool enabled = true;
  std::string node{};                      // a cluster member's name, kEveryNode, or empty for any one node
  StartFrom start_from = StartEarliest{};  // sinks, for partitions without a committed offset
  bool out_of_range_to_earliest = false;   // on_out_of_range = "earliest"; default: error
  bool request_snapshots = false;          // sinks
  Ordering ordering = Ordering::kPartition;
  std::optional<std::uint64_t> records_per_second_max;  // rate_limit
  std::chrono::milliseconds stall_after{30'000};
  std::uint64_t record_bytes_max = 8ULL << 20;  // max_record_bytes
  std::uint32_t workers = 1;                    // instances that share the partitions
  FailureConfig failure;
  BatchingConfig batching;
  RestartConfig restart;
  Isolation isolation = Isolation::kInProcess;
  ProcessConfig process;
  VerifyConfig verify{};                                // sinks
  std::vector<StreamConfig> streams;                    // sources: outputs; sinks: inputs; at least one
  std::string plugin_config_json;                       // UTF-8 JSON, secrets resolved; never logged
  std::vector<std::string> secrets;                     // resolved secret values, to be masked wherever text leaves the process
  Origin origin;                                        // of the file
  std::map<std::string, Origin> plugin_config_origins;  // JSON pointer → place, to map a plugin's config error back
  std::string transforms_json{};                        // transforms and formats, secrets resolved; empty if there are none
  bool node_local = false;                              // these two are declared by the plugin; see PluginConnector
  bool parallel = false;
  std::string plugin_version{};  // the pin; empty = any version
  ResolvedPlugin resolved_plugin{};
  Safeguards safeguards{};
  std::vector<ReferencedFile> referenced_files{};
  LoadedForms loaded{};
  std::string event_json{};  // the setting `event`; empty if it is off
  friend bool operator==(const ConnectorConfig&, const ConnectorConfig&) = default;
};

}  // namespace sluice::config
