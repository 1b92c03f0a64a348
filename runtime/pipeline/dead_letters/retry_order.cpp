// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/dead_letters/retry_order.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <string>
#include <string_view>

#include "core/base/checksum.hpp"
#include "runtime/changes/json_fields.hpp"
#include "runtime/changes/records.hpp"

namespace sluice::pipeline {

void RetryOrder::KeyTimes::note(std::optional<std::uint64_t> key_hash, TimestampUs at) {
  constexpr std::size_t kKeysMax = 1'000'000;
  const bool is_tracked = key_hash && (by_key_.size() < kKeysMax || by_key_.contains(*key_hash));
  TimestampUs& newest = is_tracked ? by_key_[*key_hash] : of_unknown_key_;
  newest = std::max(newest, at);
  of_any_key_ = std::max(of_any_key_, at);
}

bool RetryOrder::KeyTimes::has_newer(const Row& row) const {
  if (!row.key_hash) return of_any_key_ > row.failed_at;
  const auto found = by_key_.find(*row.key_hash);
  return of_unknown_key_ > row.failed_at || (found != by_key_.end() && found->second > row.failed_at);
}

RetryOrder::Replaces RetryOrder::replaced_by(const config::ConnectorConfig& sink) {
  constexpr auto kReplacingModes = std::to_array<std::string_view>({"upsert", "update", "cdc", "key_value", "bson"});
  // These only append in their other modes. The destination of any other sink may keep one record for each key.
  constexpr auto kAppendingSinks = std::to_array<std::string_view>(
      {"clickhouse_sink", "delta_sink", "elasticsearch_sink", "file_sink", "iceberg_sink", "influxdb_sink", "loki_sink", "mongodb_sink",
       "mysql_sink", "null_sink", "otlp_sink", "postgres_sink", "redis_sink", "s3_sink", "sqlite_sink", "stdout_sink"});
  const boost::json::value settings = changes::parse_or_null(sink.plugin_config_json);
  const std::string mode = changes::text_of(settings, "mode");
  const std::string id = changes::text_of(settings, "id");
  if (id.empty() && std::ranges::count(kReplacingModes, mode) == 0)
    return std::ranges::count(kAppendingSinks, sink.plugin) > 0 ? Replaces::kNothing : Replaces::kByKey;
  const bool has_own_key = !changes::items_of(settings, "key_columns").empty() || (!id.empty() && id != "{key}");
  return has_own_key ? Replaces::kByFields : Replaces::kByKeyOrFields;
}

RetryOrder::RetryOrder(const store::Store& store, const client::TopicInfo& topic, const RetryReaders& readers, std::stop_token stop)
    : store_(store), topic_(topic.name), stop_(std::move(stop)) {
  bool is_read = false;
  for (const KnownSink& sink : readers.sinks) {
    if (!sink.reads(topic_)) continue;
    is_read = true;
    const auto local = std::ranges::find(readers.local, sink.key, &config::ConnectorConfig::key);
    replaces_ = std::max(replaces_, local == readers.local.end() ? Replaces::kByKeyOrFields : replaced_by(*local));
  }
  if (!is_read || topic.options.cleanup != client::Cleanup::kDelete) replaces_ = std::max(replaces_, Replaces::kByKey);
}

std::optional<RetryOrder::Row> RetryOrder::row_of(RecordView output, const DeadLetter& letter) const {
  // The key of a file's line identifies the file. Another key from the origin need not be the one that a sink replaces rows by.
  const bool is_from_origin = output.key.transform(xxh3_64) == letter.record.key.transform(xxh3_64);
  const bool is_doubtful = replaces_ >= Replaces::kByKeyOrFields && !changes::describes_row_key(output);
  if (is_from_origin && (is_doubtful || letter.record.headers.find("file.path"))) output.key.reset();
  return row_at(output, letter.reason.failed_at);
}

std::optional<RetryOrder::Row> RetryOrder::row_at(const RecordView& record, TimestampUs at) const {
  // A sink may follow the key of a table's description in any mode.
  if (!changes::describes_row_key(record) && replaces_ < (record.key ? Replaces::kByKey : Replaces::kByKeyOrFields)) return std::nullopt;
  return Row{replaces_ == Replaces::kByFields ? std::nullopt : record.key.transform(xxh3_64), at};
}

Result<bool> RetryOrder::is_outdated(const Row& row) {
  if (!since_ || row.failed_at < *since_) {
    since_ = row.failed_at;
    next_.clear();
    SLUICE_CHECK(catch_up());
  }
  return logged_.has_newer(row) || retried_.has_newer(row);
}

void RetryOrder::appended(client::PartitionRef partition, const client::AppendResult& result) {
  own_[partition].add(result.base_offset, result.next_offset);
}

Result<void> RetryOrder::catch_up() {
  if (!since_) return {};
  SLUICE_TRY(const client::TopicInfo topic, store_.topics.describe_topic(topic_));
  for (const client::PartitionInfo& partition : topic.partitions) SLUICE_CHECK(read_partition(partition, *since_));
  return {};
}

Result<void> RetryOrder::read_partition(const client::PartitionInfo& partition, TimestampUs since) {
  if (partition.refused) return fail(*partition.refused);
  const TimestampUs unknown_time(std::numeric_limits<std::int64_t>::max());
  // Kafka's timestamps need not be those of the append, so every record may be newer there.
  const bool has_append_times = owner_of(store_.topics) == config::TopicOwner::kEmbeddedLog;
  if (has_append_times && !next_.contains(partition.ref)) {
    SLUICE_TRY(const Offset start, store_.reader.offset_for_time(partition.ref, since));
    if (start > partition.first_offset) next_[partition.ref] = start;
  }
  Offset& next = next_[partition.ref];
  // Deleted records had unknown keys, and were no newer than the first record that is left.
  bool follows_deleted = next < partition.first_offset;
  next = std::max(next, partition.first_offset);
  const RetriedOffsets& own = own_[partition.ref];
  while (next < partition.stable_offset()) {
    if (stop_.stop_requested()) return fail(sluice::Errc::kCancelled, "the retry was cancelled; run it again to continue");
    SLUICE_TRY(const auto read, store_.reader.read(partition.ref, {.from = next, .whole_entries = true}));
    if (read.next <= next) return fail(sluice::Errc::kTimeout, "cannot read the topic's newer records; run the retry again");
    for (const client::LogRecord& stored : read.records) {
      const TimestampUs at = has_append_times ? stored.timestamp : unknown_time;
      if (std::exchange(follows_deleted, false)) logged_.note(std::nullopt, at);
      if (own.contains(stored.offset)) continue;
      if (const auto row = row_at(stored.record, at)) logged_.note(row->key_hash, at);
    }
    next = read.next;
  }
  if (follows_deleted) logged_.note(std::nullopt, unknown_time);
  return {};
}

}  // namespace sluice::pipeline
