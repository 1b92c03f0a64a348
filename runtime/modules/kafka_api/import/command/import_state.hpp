// SPDX-License-Identifier: Apache-2.0
// Private to this folder: what an import knows, and its steps. Nothing here is stored; a new run finds it all in the two clusters.
#pragma once

#include <chrono>
#include <set>

#include "runtime/modules/kafka_api/import/command/errc.hpp"
#include "runtime/modules/kafka_api/import/command/import_kafka.hpp"
#include "runtime/modules/kafka_api/import/command/old_cluster.hpp"
#include "runtime/modules/kafka_api/import/routes/record_digest.hpp"

namespace sluice::app {

using ImportClock = std::chrono::steady_clock;

// How the import of a topic or group stands.
struct ImportStatus {
  std::string error{};    // of the current round; the next round tries again
  std::string problem{};  // needs the user
  std::string behind{};   // how the old cluster changed after the last round

  // Keeps the first problem.
  void note(const Error& failure);
  [[nodiscard]] bool is_ok() const { return error.empty() && problem.empty(); }
};

struct PartitionImport {
  OldBounds old{};
  // In Sluice.
  std::int64_t first = 0;
  std::int64_t next = 0;
  std::optional<RecordDigest> last{};

  // The stable end that the last complete copy had, and when it was read.
  std::int64_t copied_end = -1;
  ImportClock::time_point copied_at{};
  std::int64_t missed = 0;  // offsets that the old cluster deleted before they were copied

  struct Verified {
    std::int64_t end = -1;
    std::int64_t resume = 0;  // the last record that was compared
    std::uint64_t records = 0;
    std::uint64_t expired = 0;  // records that only Sluice's retention has deleted
    bool is_stale = false;      // compare from `resume` again, even without new records
  } verified{};
};

struct TopicImport : ImportStatus {
  std::string name{};
  std::string sluice_name{};
  std::size_t old_partitions = 0;
  std::optional<OldConfigs> configs{};
  std::vector<PartitionImport> partitions{};
  std::uint64_t incarnation = 0;  // in Sluice; 0 if the topic is not there
  std::size_t sluice_partitions = 0;
  std::vector<std::string> skipped_configs{};
  bool is_recognized = false;     // since the last inspection, the old cluster has shown one of Sluice's records
  bool keeps_configs = false;     // they differ, but the topic was not recognized
  bool is_surveyed = false;       // `partitions` has the bounds of the current round
  bool is_configured = false;     // Sluice has its current configs and partition count
  bool is_inspected = false;      // `partitions` says where Sluice stands
  bool has_other_writer = false;  // then it is only verified
  bool is_deleted = false;        // in the old cluster

  [[nodiscard]] bool is_active() const { return is_ok() && !is_deleted; }
  // Records that a partition of the copy is wrong, which only a new copy fixes.
  void diverge(std::size_t partition, std::string_view what);
};

struct GroupImport : ImportStatus {
  bool has_old_members = false;
  bool has_moved = false;  // it continued in Sluice from the imported offsets
  OldCommits commits{};    // of the selected topics
  OldCommits written{};
};

struct ImportState {
  const ImportKafkaOptions& options;
  const OldCluster& old;
  const Remote& sluice;
  std::uint32_t source;  // see RecordDigest
  // Call it often. It prints the progress, and fails once the user aborts.
  std::function<Result<void>()> tick{};
  std::set<std::string> other_groups{};  // see OldCluster::other_groups()
  std::map<std::string, TopicImport> topics{};
  std::map<std::string, GroupImport> groups{};
  ImportClock::time_point surveyed_at{};
  std::uint64_t copied_records = 0;
  std::uint64_t compared_records = 0;
  bool is_verifying = false;
};

// One partition that a step works on.
struct PartitionWork {
  TopicImport& topic;
  std::size_t index;

  [[nodiscard]] PartitionImport& partition() const { return topic.partitions[index]; }
  [[nodiscard]] TopicPartition key() const { return {topic.name, narrow<std::int32_t>(index)}; }
  void note(const Error& error) const;
};
// The partitions of active topics that `wanted` accepts.
[[nodiscard]] std::vector<PartitionWork> select_partitions(ImportState& state, const std::function<bool(const PartitionWork&)>& wanted);

// A record without a timestamp gets one when it is copied.
[[nodiscard]] inline bool is_same_record(const RecordDigest& old, const RecordDigest& copy) {
  return old.content == copy.content && (old.millis == copy.millis || old.millis == -1);
}

// Encodes a topic or group name for a route.
[[nodiscard]] std::string import_path_segment(const std::string& name);

// The steps of a round, in their order. A failure of one topic or group goes into its status; an error ends the round.
// Reads the old cluster's topics, then its groups, and then the bounds, which therefore cover the groups' offsets.
[[nodiscard]] Result<void> survey_old_cluster(ImportState& state, bool with_configs);
[[nodiscard]] Result<void> prepare_topics(ImportState& state);
[[nodiscard]] Result<void> copy_records(ImportState& state);
// Configs can delete records. A topic that has some gets them only here, after the copy has checked that it is the same topic.
[[nodiscard]] Result<void> update_topics(ImportState& state);
[[nodiscard]] Result<void> verify_records(ImportState& state, const std::vector<PartitionWork>& work);
// With `all`, it also checks the offsets that it has written before.
[[nodiscard]] Result<void> copy_groups(ImportState& state, bool all);

// Prints the summary. Errors: import.incomplete, import.behind.
[[nodiscard]] Result<ExitCode> report_import(const Console& console, const ImportState& state);

}  // namespace sluice::app
