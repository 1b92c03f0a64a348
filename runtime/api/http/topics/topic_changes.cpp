// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/topics/topic_changes.hpp"

#include <map>

#include <fmt/format.h>

#include "runtime/pipeline/dead_letters/dead_letter.hpp"

namespace sluice::http {
namespace {

constexpr std::uint64_t kKeyScanBytesMax = 256ULL << 20;
constexpr std::uint64_t kKeyScanBytesPerRecord = 64;  // bounds the scan of empty records too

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
  if (oldest.records.empty()) return false;
  const auto& headers = oldest.records.front().record.headers;
  return headers.find("postgres.generation") || headers.find("sluice.position");
}

ReadRecords reads_of(store::RecordReader& reader) {
  return [&reader](client::PartitionRef partition, const client::ReadRequest& request) { return reader.read(partition, request); };
}

// Calls `visit` with the offset and key of the partition's oldest records, and deducts their size from `bytes_left`. Returns whether it
// has reached the end.
template <typename Visit>
Result<bool> scan_keys(const ReadRecords& read, const client::PartitionInfo& partition, std::uint64_t& bytes_left, Visit visit) {
  if (partition.refused) return fail(*partition.refused);
  for (Offset from = partition.first_offset; from < partition.next_offset;) {
    if (bytes_left == 0) return false;
    SLUICE_TRY(const auto batch, read(partition.ref, {.from = from, .wait_max = std::chrono::seconds(5), .whole_entries = true}));
    for (const auto& [offset, timestamp, record] : batch.records) {
      if (record.key) visit(offset, *record.key);
      bytes_left -= std::min<std::uint64_t>(
          bytes_left, kKeyScanBytesPerRecord + record.key.value_or(Bytes()).size() + record.payload.value_or(Bytes()).size());
    }
    if (batch.next <= from)
      return fail(sluice::Errc::kTimeout, fmt::format("cannot read partition {} to check its keys", partition.index.value()));
    from = batch.next;
  }
  return true;
}

// Returns why another partitioner could separate a stored key from its next records, or an empty string. A key that its producer placed
// elsewhere than the current partitioner would does not move.
Result<std::string> find_moving_key(const ReadRecords& read, const client::TopicInfo& topic, client::KeyLayout wanted) {
  const auto current = client::KeyLayout::of(topic.options);
  std::uint64_t bytes_left = kKeyScanBytesMax;
  std::string moving;
  for (const client::PartitionInfo& partition : topic.partitions) {
    const auto index = partition.index.value();
    const auto visit = [&](Offset offset, Bytes key) {
      if (moving.empty() && current.partition_of(key) == index && wanted.partition_of(key) != index)
        moving = fmt::format("the key at offset {} of partition {} would move", offset.value(), index);
    };
    SLUICE_TRY(const bool is_complete, scan_keys(read, partition, bytes_left, visit));
    if (!moving.empty()) break;
    if (!is_complete) return fmt::format("it has over {} MiB of records, whose keys could move", kKeyScanBytesMax >> 20);
  }
  return moving;
}

// A producer can use the former partitioner for a moment after a change. Returns the place of a key that it seems to have written then,
// or an empty string. Such records are among the oldest, because find_moving_key() limits the size of the topic at the change.
Result<std::string> find_stranded_key(const ReadRecords& read, const client::TopicInfo& topic, client::KeyLayout current) {
  using client::Partitioner;
  const client::KeyLayout other{current.partitions, current.partitioner == Partitioner::kXxh3 ? Partitioner::kMurmur2 : Partitioner::kXxh3};
  std::string stranded;
  bool follows_current = false;
  bool follows_neither = false;
  bool saw_all = true;
  for (const client::PartitionInfo& partition : topic.partitions) {
    const auto index = partition.index.value();
    const auto visit = [&](Offset offset, Bytes key) {
      const bool by_current = current.partition_of(key) == index;
      const bool by_other = other.partition_of(key) == index;
      follows_current = follows_current || (by_current && !by_other);
      follows_neither = follows_neither || (!by_current && !by_other);
      if (by_other && !by_current && stranded.empty()) stranded = fmt::format("offset {} of partition {}", offset.value(), index);
    };
    std::uint64_t bytes_left = 2 * kKeyScanBytesMax / topic.partitions.size();
    SLUICE_TRY(const bool is_complete, scan_keys(read, partition, bytes_left, visit));
    saw_all = saw_all && is_complete;
    // The producers choose the partitions, and some keys match the other partitioner by chance.
    if (follows_neither) return std::string();
  }
  // Otherwise the topic is large, and has only been written by clients that have the other partitioner built in.
  return follows_current || saw_all ? stranded : std::string();
}

Result<void> check_keys_may_move(store::RecordReader& reader, const client::TopicInfo& topic, const client::TopicOptions& wanted) {
  const auto refuse = [&](std::string_view why) {
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("cannot change the partitioning of {}: {}", client::to_string(topic.name), why));
  };
  if (topic.name.stream == pipeline::kDeadLetterStream) return refuse("a connector keeps its dead letters in one partition");
  if (wanted.cleanup != client::Cleanup::kDelete && topic_has_records(topic)) {
    return refuse("it is compacted, and a key that moves would keep its old value in its old partition. Copy the records to a new topic");
  }
  if (wanted.cleanup != client::Cleanup::kDelete && wanted.partitioner != topic.options.partitioner) {
    return refuse(
        "it is compacted, and a running producer could still place keys with the old partitioner. Change the partitioner "
        "while `cleanup` is delete, and turn compaction on afterwards");
  }
  SLUICE_TRY(const bool has_changes, holds_change_events(reader, topic.partitions.front()));
  if (has_changes) return refuse("it holds change events, which a mirror must apply in the order of one partition");
  // check_compaction_may_start() protects a topic with added partitions. Nothing records a former partitioner.
  if (wanted.partitioner == topic.options.partitioner || topic.partitions.back().is_added) return {};
  SLUICE_TRY(const std::string moving, find_moving_key(reads_of(reader), topic, client::KeyLayout::of(wanted)));
  if (moving.empty()) return {};
  return refuse(moving +
                ", and compaction would keep a moved key's old value. Use a new topic, or empty this one with `sluice topic purge` once "
                "its consumers have caught up");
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

Result<void> check_compaction_may_start(const ReadRecords& read, const client::TopicInfo& topic, const client::TopicOptions& wanted) {
  const bool starts = topic.options.cleanup == client::Cleanup::kDelete && wanted.cleanup != client::Cleanup::kDelete;
  if (!starts || topic.partitions.size() == 1 || !topic_has_records(topic)) return {};
  if (!topic.partitions.back().is_added) {
    SLUICE_TRY(const std::string stranded, find_stranded_key(read, topic, client::KeyLayout::of(topic.options)));
    if (stranded.empty()) return {};
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("cannot compact {}: the key at {} was placed by another partitioner than {}, and would keep its old value "
                            "there. If all producers use the other partitioner, set it first. Otherwise use a new compacted topic, or "
                            "empty this one with `sluice topic purge`",
                            client::to_string(topic.name), stranded, metadata::to_string(topic.options.partitioner)));
  }
  return fail(sluice::Errc::kInvalidArgument,
              fmt::format("cannot compact {}: partitions were added to it, and a key that moved would keep its old value in its old "
                          "partition, even after a tombstone. Use a new compacted topic, or empty this one with `sluice topic purge`",
                          client::to_string(topic.name)));
}

Result<std::vector<std::string>> review_topic_change(store::RecordReader& reader, const client::TopicInfo& topic,
                                                     const client::TopicOptions& wanted) {
  SLUICE_CHECK(check_compaction_may_start(reads_of(reader), topic, wanted));
  std::vector<std::string> warnings;
  if (wanted.partitions > 1 && client::KeyLayout::of(wanted) != client::KeyLayout::of(topic.options)) {
    SLUICE_CHECK(check_keys_may_move(reader, topic, wanted));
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
  if (!topic_has_records(topic) || wanted.cleanup == topic.options.cleanup) return warnings;
  if (topic.options.cleanup == client::Cleanup::kDelete)
    warnings.emplace_back("Compaction deletes all but the last record of each key, including existing records.");
  const client::RetentionOptions& retention = wanted.retention;
  if (topic.options.cleanup == client::Cleanup::kCompact && (retention.age || retention.bytes || retention.hard_bytes))
    warnings.emplace_back("The retention limits apply from now on, and can delete the last record of a key.");
  return warnings;
}

}  // namespace sluice::http
