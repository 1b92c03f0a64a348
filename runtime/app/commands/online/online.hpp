// SPDX-License-Identifier: Apache-2.0
// The commands that ask a running daemon. Each prints its result and answers an exit code, or an Error for Console::report.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/result.hpp"
#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

// Options that `topic create` and `topic configure` share. Empty: not given.
struct TopicPolicies {
  std::string cleanup;
  std::string tombstone_age;
  std::string timestamp_type;
  std::string partitioner;
  std::string batch_bytes_max;  // or "unlimited"
};

struct TopicCreate {
  std::string name;
  std::optional<std::uint64_t> partitions;
  bool no_fsync = false;
  bool index_sync = false;
  std::optional<std::string> compression;
  std::optional<std::uint64_t> flush_interval_ms;
  std::optional<std::uint64_t> segment_bytes;
  std::optional<std::uint64_t> retention_bytes;
  std::optional<std::uint64_t> retention_age_ms;
  bool wait_for_consumers = false;
  std::optional<std::uint64_t> hard_bytes;
  TopicPolicies policies;
};
[[nodiscard]] Result<ExitCode> topic_create(const Console& console, const ServerOptions& server, const TopicCreate& topic);
[[nodiscard]] Result<ExitCode> topic_list(const Console& console, const ServerOptions& server);
[[nodiscard]] Result<ExitCode> topic_describe(const Console& console, const ServerOptions& server, const std::string& topic);

// Each limit is a size or duration, "unlimited", or empty to keep it.
struct TopicRetention {
  std::string name;
  std::string bytes;
  std::string age;
  std::string hard_bytes;
  std::optional<bool> wait_for_consumers;
};
[[nodiscard]] Result<ExitCode> topic_retention(const Console& console, const ServerOptions& server, const TopicRetention& options);

struct TopicConfigure {
  TopicRetention retention;  // has the topic's name
  TopicPolicies policies;
  std::optional<std::string> compression;
  std::optional<std::uint64_t> flush_interval_ms;
  std::optional<std::uint64_t> segment_bytes;
  std::optional<bool> uses_record_time;
  bool confirmed = false;  // needed if the change has warnings
};
[[nodiscard]] Result<ExitCode> topic_configure(const Console& console, const ServerOptions& server, const TopicConfigure& options);

struct TopicAddPartitions {
  std::string name;
  std::uint64_t total = 0;
  bool confirmed = false;
};
[[nodiscard]] Result<ExitCode> topic_add_partitions(const Console& console, const ServerOptions& server, const TopicAddPartitions& options);

struct TopicRemoval {
  std::string name;
  bool carry_out = false;  // else it shows what would go
};
[[nodiscard]] Result<ExitCode> topic_purge(const Console& console, const ServerOptions& server, const TopicRemoval& purge);
[[nodiscard]] Result<ExitCode> topic_delete(const Console& console, const ServerOptions& server, const TopicRemoval& topic);

struct Produce {
  std::string topic;
  std::string file = "-";  // ndjson; "-" = standard input
  bool lines = false;      // each line is a payload, not a JSON object
  std::optional<std::uint32_t> partition;
  std::string key;  // with --lines
  std::string encoding = "auto";
};
[[nodiscard]] Result<ExitCode> produce(const Console& console, const ServerOptions& server, const Produce& options);

struct Consume {
  std::string topic;
  std::optional<std::uint32_t> partition;  // default: all, one after the other
  std::string offset;                      // number, earliest or latest
  std::string time;                        // RFC 3339
  std::optional<std::uint64_t> limit;
  bool follow = false;
  bool payloads = false;  // one payload per line instead of the whole record
};
// Writes ndjson whether --json is given or not.
[[nodiscard]] Result<ExitCode> consume(const Console& console, const ServerOptions& server, const Consume& options);

[[nodiscard]] Result<ExitCode> connector_list(const Console& console, const ServerOptions& server);
[[nodiscard]] Result<ExitCode> connector_status(const Console& console, const ServerOptions& server, const std::string& key);
[[nodiscard]] Result<ExitCode> connector_why(const Console& console, const ServerOptions& server, const std::string& key);
// `file`: what state_show prints as JSON; "-": standard input.
[[nodiscard]] Result<ExitCode> state_import(const Console& console, const ServerOptions& server, const std::string& key,
                                            const std::string& file);
struct ConnectorSeek {
  std::string connector;
  std::string offset;  // number, earliest or latest
  std::string time;    // RFC 3339
  std::string topic;
  std::optional<std::uint32_t> partition;
};
// The request body of a seek or of a group's reset.
[[nodiscard]] Result<boost::json::value> seek_body(const ConnectorSeek& seek);
[[nodiscard]] Result<ExitCode> connector_seek(const Console& console, const ServerOptions& server, const ConnectorSeek& seek);
// action: pause, resume, restart.
[[nodiscard]] Result<ExitCode> connector_action(const Console& console, const ServerOptions& server, const std::string& key,
                                                const std::string& action);
// kFailure if the log and the commits disagree.
[[nodiscard]] Result<ExitCode> connector_audit(const Console& console, const ServerOptions& server, const std::string& key);
[[nodiscard]] Result<ExitCode> state_show(const Console& console, const ServerOptions& server, const std::string& key);

struct ConnectorLogs {
  std::string connector;
  std::uint64_t limit = 100;
  bool follow = false;
};
// With --json, prints one object per line.
[[nodiscard]] Result<ExitCode> connector_logs(const Console& console, const ServerOptions& server, const ConnectorLogs& options);

struct DeadLetterEdit {
  std::string connector;
  std::uint64_t offset = 0;
  std::optional<std::string> payload;
  std::optional<std::string> key;
  std::string payload_file;
};
[[nodiscard]] Result<ExitCode> dead_letter_edit(const Console& console, const ServerOptions& server, const DeadLetterEdit& edit);
[[nodiscard]] Result<ExitCode> dead_letter_purge(const Console& console, const ServerOptions& server, const std::string& connector,
                                                 bool confirmed);

struct DeadLetterList {
  std::string connector;
  std::optional<std::uint64_t> offset;
  std::optional<std::uint64_t> limit;
};
[[nodiscard]] Result<ExitCode> dead_letter_list(const Console& console, const ServerOptions& server, const DeadLetterList& options);
[[nodiscard]] Result<ExitCode> dead_letter_show(const Console& console, const ServerOptions& server, const std::string& connector,
                                                std::uint64_t offset);
[[nodiscard]] Result<ExitCode> dead_letter_retry(const Console& console, const ServerOptions& server, const std::string& connector,
                                                 std::optional<std::uint64_t> only, bool force);

}  // namespace sluice::app
