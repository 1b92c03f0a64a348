// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/sink_lag.hpp"
#include "runtime/base/text.hpp"
#include "runtime/pipeline/topic_set.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "runtime/pipeline/copy_marks.hpp"

namespace sluice::pipeline {
namespace {

// When the log took the first record from there on, or when the transaction began that hides it.
std::optional<TimestampUs> taken_at(const store::Store& store, const client::PartitionInfo& partition, Offset from) {
  for (from = std::max(from, partition.first_offset);;) {
    const auto found = store.reader.read(partition.ref, client::ReadRequest{.from = from, .records_max = 1, .bytes_max = 1});
    if (!found) return std::nullopt;
    if (found->next <= from) return partition.open_transaction ? std::optional(partition.open_transaction->since) : std::nullopt;
    if (!found->records.empty()) return found->records.front().timestamp;
    from = found->next;  // past a gap
  }
}

// The measured age of a record whose timestamp lies in the future; otherwise 0.
double seconds_since_arrival(const client::PartitionInfo& partition, Offset offset) {
  const auto arrival = std::ranges::upper_bound(partition.arrivals, offset, {}, &client::PartitionInfo::Arrival::next);
  return arrival == partition.arrivals.end() ? 0.0 : std::chrono::duration<double>(arrival->age).count();
}

// Only a read can tell how many records compaction has left after an offset.
std::uint64_t count_records(const store::Store& store, const client::PartitionInfo& partition, Offset from, Offset to) {
  if (from >= partition.first_offset && from < partition.compaction.end) {
    const auto found = store.reader.read(partition.ref, client::ReadRequest{.from = from, .records_max = 1, .bytes_max = 1});
    if (found && from < found->compacted_end) return found->compacted_records + partition.records_between(found->compacted_end, to);
  }
  return partition.records_between(from, to);
}

// Of that partition; null if the sink never had it. A worker that has not begun since somebody moved the sink shows where it was before.
PartitionStatus* find_or_add(const store::Store& store, const std::string& key, const client::TopicName& topic,
                             const client::PartitionInfo& partition, ConnectorStatus& status) {
  const auto is_that = [&](const PartitionStatus& shown) { return shown.topic == topic && shown.partition == partition.index; };
  const auto known = std::ranges::find_if(status.partitions, is_that);
  const auto position = store.offsets.position(partition.ref, key);
  const bool is_here = known != status.partitions.end();
  if (!position || !*position || (is_here && known->epoch >= (*position)->epoch)) return is_here ? &*known : nullptr;
  PartitionStatus& shown = is_here ? *known : status.partitions.emplace_back();
  shown = {};
  shown.topic = topic;
  shown.partition = partition.index;
  shown.epoch = (*position)->epoch;
  shown.start_offset = (*position)->start_offset;
  shown.committed_next = (*position)->committed_next;
  shown.accounting = (*position)->accounting;
  return &shown;
}

// The committed accounting keeps the count across restarts, and a seek resets it.
plugin::Condition expired_changes(const std::string& key, const PartitionStatus& shown, TimestampUs since) {
  const std::string topic = client::to_string(shown.topic);
  return {.code = "pipeline.changes_expired",
          .subject = fmt::format("{} {}", topic, shown.partition),
          .severity = plugin::Severity::kError,
          .text = fmt::format("the sink skipped {} expired records of partition {} of {}, so the destination may lack these changes",
                              shown.accounting.expired, shown.partition, topic),
          .hint = fmt::format("Run `sluice connector snapshot SOURCE TABLE...` for the tables in this topic. Then clear this message with "
                              "`sluice connector seek {} --topic {} --partition {} --offset {}`.",
                              key, topic, shown.partition, shown.committed_next),
          .since = since};
}

plugin::Condition moved_keys(const client::TopicName& name, TimestampUs since) {
  const std::string topic = client::to_string(name);
  return {.code = "pipeline.moved_keys",
          .subject = topic,
          .text = fmt::format("topic {} is compacted and has added partitions, so a key that moved keeps its old value", topic),
          .hint = fmt::format("Run `sluice topic configure {} --cleanup delete`, or create a new compacted topic.", topic),
          .since = since};
}

// Only information: a healthy Flink job keeps a transaction open from one checkpoint to the next.
std::optional<plugin::Condition> blocking_transaction(const PartitionStatus& shown, const client::PartitionInfo& partition,
                                                      TimestampUs now) {
  constexpr std::int64_t kShownAfterUs = 1'000'000;
  const auto& open = partition.open_transaction;
  if (!open || now - open->since < kShownAfterUs) return std::nullopt;
  const std::string topic = client::to_string(shown.topic);
  return plugin::Condition{
      .code = "pipeline.open_transaction",
      .subject = fmt::format("{} {}", topic, shown.partition),
      .severity = plugin::Severity::kInfo,
      .text = fmt::format("offsets {} to {} of partition {} of {} wait for the open Kafka transaction `{}`", open->first_offset,
                          partition.next_offset, shown.partition, topic, clean_text(open->transactional_id, 249)),
      .hint =
          "The sink continues when the transaction ends or times out. To abort it, start a producer with the same transactional.id, or "
          "run `kafka-transactions.sh --bootstrap-server ADDRESS forceTerminateTransaction --transactionalId ID`.",
      .since = open->since};
}

}  // namespace

std::optional<TimestampUs> RecordTimes::find(const store::Store& store, const client::PartitionInfo& partition, Offset from,
                                             TimestampUs now) {
  // Retention and compaction change which record comes first.
  if (from < partition.first_offset || from < partition.compaction.end) return taken_at(store, partition, from);
  const std::int64_t second = now.value() / 1'000'000;
  std::unique_lock lock(mutex_);
  if (std::exchange(second_, second) != second) times_.clear();
  if (const auto known = times_.find({partition.ref, from}); known != times_.end()) return known->second;
  lock.unlock();
  const auto time = taken_at(store, partition, from);
  lock.lock();
  if (time) times_.try_emplace({partition.ref, from}, *time);
  return time;
}

bool has_moved_keys(const client::TopicInfo& topic) {
  if (topic.options.cleanup == client::Cleanup::kDelete || !topic.partitions.back().is_added) return false;
  const auto initial = topic.options.kafka_configs.find(kCopyPartitionsMark);
  return initial == topic.options.kafka_configs.end() || initial->second != std::to_string(topic.partitions.size());
}

void show_lag(const store::Store& store, const config::ConnectorConfig& config, TimestampUs now, ConnectorStatus& status,
              RecordTimes* times) {
  const auto names = sink_topics(store.topics, config).value_or(std::vector<client::TopicName>{});
  for (const client::TopicName& name : names) {
    const auto topic = store.topics.describe_topic(name);
    if (!topic) continue;
    if (has_moved_keys(*topic)) status.conditions.push_back(moved_keys(name, status.since));
    for (const client::PartitionInfo& partition : topic->partitions) {
      if (partition.refused) continue;
      PartitionStatus* const shown = find_or_add(store, config.key, topic->name, partition, status);
      if (shown == nullptr) continue;
      const bool is_mirror = partition.hold_of(config.key) != nullptr || !status.tables.empty();
      if (is_mirror && shown->accounting.expired > 0) status.conditions.push_back(expired_changes(config.key, *shown, status.since));
      if (auto blocked = blocking_transaction(*shown, partition, now)) status.conditions.push_back(*std::move(blocked));
      shown->high_watermark = std::max({shown->high_watermark, partition.next_offset, shown->committed_next});
      shown->lag_records = count_records(store, partition, shown->committed_next, shown->high_watermark);
      if (shown->lag_records == 0) shown->oldest_at.reset();
      // The worker knows only an upper bound of the age, which is good enough while it is small.
      if (shown->lag_records != 0 && (!shown->oldest_at || shown->lag_seconds > 1)) {
        const Offset from = shown->committed_next;
        const auto exact = times != nullptr ? times->find(store, partition, from, now) : taken_at(store, partition, from);
        if (exact) shown->oldest_at = exact;
      }
      shown->lag_seconds = shown->oldest_at ? std::max(0.0, static_cast<double>(now - *shown->oldest_at) / 1e6) : 0.0;
      if (shown->lag_records != 0)
        shown->lag_seconds = std::max(shown->lag_seconds, seconds_since_arrival(partition, shown->committed_next));
    }
  }
  std::ranges::sort(status.partitions, {}, place_of);
}

}  // namespace sluice::pipeline
