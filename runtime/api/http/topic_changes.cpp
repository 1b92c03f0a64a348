// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/topic_changes.hpp"

#include <map>

#include <fmt/format.h>

#include "runtime/base/logging.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/sink/sink_lag.hpp"

namespace sluice::http {
namespace {

bool topic_has_records(const client::TopicInfo& topic) {
  return std::ranges::any_of(topic.partitions, [](const auto& partition) {
    return partition.refused || partition.records_between(partition.first_offset, partition.next_offset) > 0;
  });
}

// The CDC source writes to partition 0 and places retention holds. On Kafka, which has no holds, the oldest record tells.
Result<bool> holds_change_events(store::RecordReader& reader, const client::PartitionInfo& first) {
  if (first.refused) return fail(*first.refused);
  if (!first.holds.empty()) return true;
  SLUICE_TRY(const auto oldest, reader.read(first.ref, {.from = first.first_offset, .records_max = 1}));
  return !oldest.records.empty() && changes::is_captured(oldest.records.front().record);
}

Result<void> check_keys_may_move(store::RecordReader& reader, const client::TopicInfo& topic, const client::TopicOptions& wanted,
                                 bool allow_moved_keys) {
  const auto refuse = [&](std::string_view why) {
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("cannot change the partitioning of {}: {}", client::to_string(topic.name), why));
  };
  const client::TopicName dead_letters = pipeline::dead_letter_topic("");
  if (topic.name.stream == dead_letters.stream && topic.name.topic.starts_with(dead_letters.topic))
    return refuse("a connector keeps its dead letters in one partition");
  // An empty topic is no exception, because a running producer keeps the former layout for a while.
  if (wanted.cleanup != client::Cleanup::kDelete && !allow_moved_keys)
    return refuse("it is compacted, and a key that moves would keep its old value in its old partition. Create a new topic");
  SLUICE_TRY(const bool has_changes, holds_change_events(reader, topic.partitions.front()));
  if (has_changes) return refuse("it holds change events, which a mirror must apply in the order of one partition");
  // Nothing records a former partitioner, so it may change only in a topic whose compaction is refused or warned of anyway.
  if (wanted.partitioner == topic.options.partitioner || topic.partitions.back().is_added) return {};
  return refuse(
      "it has several partitions, and if it were compacted later, a key that moved would keep its old value. Create a new topic with "
      "that partitioner");
}

Result<void> check_compaction_may_start(const client::TopicInfo& topic, const client::TopicOptions& wanted) {
  const bool starts = topic.options.cleanup == client::Cleanup::kDelete && wanted.cleanup != client::Cleanup::kDelete;
  if (!starts || !topic.partitions.back().is_added) return {};
  return fail(sluice::Errc::kInvalidArgument,
              fmt::format("cannot compact {}: partitions were added to it, and a key that moved would keep its old value in its old "
                          "partition, even after a tombstone. Create a new compacted topic",
                          client::to_string(topic.name)));
}

}  // namespace

std::vector<ConsumerLag> consumer_lags(const client::TopicInfo& topic) {
  std::map<std::string, std::uint64_t> by_group;
  for (const client::PartitionInfo& partition : topic.partitions) {
    for (const auto& consumer : partition.consumers)
      by_group[consumer.group] +=
          partition.records_between(std::max(consumer.committed_next, partition.first_offset), partition.next_offset);
  }
  std::vector<ConsumerLag> lags;
  lags.reserve(by_group.size());
  for (const auto& [group, records] : by_group) lags.push_back({group, records});
  return lags;
}

void log_moved_keys(const client::TopicInfo& topic) {
  if (pipeline::has_moved_keys(topic))
    logging::Logger().warn("pipeline.moved_keys: {}: {}", client::to_string(topic.name), kMovedKeysWarning);
}

Result<std::vector<std::string>> review_topic_change(store::RecordReader& reader, const client::TopicInfo& topic,
                                                     const client::TopicOptions& wanted, bool allow_moved_keys) {
  if (!allow_moved_keys) SLUICE_CHECK(check_compaction_may_start(topic, wanted));
  std::vector<std::string> warnings;
  if (wanted.partitions > 1 && client::KeyLayout::of(wanted) != client::KeyLayout::of(topic.options)) {
    SLUICE_CHECK(check_keys_may_move(reader, topic, wanted, allow_moved_keys));
    warnings.emplace_back(
        "Keys map to other partitions afterwards, and existing records do not move. A consumer can receive a key's newer record before "
        "an older one. To keep the order, pause the producers until every consumer has caught up.");
    for (const ConsumerLag& lag : consumer_lags(topic)) {
      if (lag.records > 0) warnings.push_back(fmt::format("Consumer {} has {} uncommitted record(s).", lag.group, lag.records));
    }
    if (topic.options.partitions == 1)
      warnings.emplace_back(
          "A source that spreads a batch over partitions, such as postgres_source or s3_source, can repeat it after a crash.");
    warnings.emplace_back("Running connectors of this topic restart.");
  }
  if (!topic_has_records(topic)) return warnings;
  if (wanted.uses_record_time && !topic.options.uses_record_time && wanted.retention.age)
    warnings.emplace_back("Retention follows the records' own timestamps from now on, and can delete records that arrived recently.");
  if (wanted.cleanup == topic.options.cleanup) return warnings;
  if (topic.options.cleanup == client::Cleanup::kDelete)
    warnings.emplace_back("Compaction deletes all but the last record of each key, including existing records.");
  const client::RetentionOptions& retention = wanted.retention;
  if (topic.options.cleanup == client::Cleanup::kCompact && (retention.age || retention.bytes || retention.hard_bytes))
    warnings.emplace_back("The retention limits apply from now on, and can delete the last record of a key.");
  return warnings;
}

}  // namespace sluice::http
