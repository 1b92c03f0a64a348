// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <stop_token>
#include <unordered_map>
#include <utility>
#include <vector>

#include "runtime/config/connector_config.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/dead_letters/retry_progress.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {

// The sinks that may receive a source's retried records.
struct RetryReaders {
  std::vector<KnownSink> sinks{};
  std::vector<config::ConnectorConfig> local{};  // of those that this node runs
};

// Finds out whether a retried record could overwrite a newer record of one topic at a destination. In doubt, it could. The calls block.
class RetryOrder {
 public:
  // The row that a retried record writes.
  struct Row {
    std::optional<std::uint64_t> key_hash{};  // absent if only the sink knows the key
    TimestampUs failed_at{};
  };

  RetryOrder(const store::Store& store, const client::TopicInfo& topic, const RetryReaders& readers, std::stop_token stop);

  // Returns nothing if this output of the dead letter replaces no row.
  [[nodiscard]] std::optional<Row> row_of(RecordView output, const DeadLetter& letter) const;
  // Whether a newer record of the row is in the topic, or was passed to retried().
  [[nodiscard]] Result<bool> is_outdated(const Row& row);
  void retried(const Row& row) { retried_.note(row.key_hash, row.failed_at); }
  // Excludes the retry's own records from the topic's.
  void appended(client::PartitionRef partition, const client::AppendResult& result);
  // Reads what the topic has received since the last call.
  [[nodiscard]] Result<void> catch_up();
  [[nodiscard]] bool has_newer_in_topic(const Row& row) const { return logged_.has_newer(row); }

 private:
  // How a sink picks the row that a record replaces, by ascending risk.
  enum class Replaces : std::uint8_t { kNothing, kByKey, kByKeyOrFields, kByFields };

  // The time of each key's newest record.
  class KeyTimes {
   public:
    // A record without `key_hash` may have any key.
    void note(std::optional<std::uint64_t> key_hash, TimestampUs at);
    [[nodiscard]] bool has_newer(const Row& row) const;

   private:
    std::unordered_map<std::uint64_t, TimestampUs> by_key_;
    TimestampUs of_any_key_{};
    TimestampUs of_unknown_key_{};
  };

  [[nodiscard]] static Replaces replaced_by(const config::ConnectorConfig& sink);
  [[nodiscard]] std::optional<Row> row_at(const RecordView& record, TimestampUs at) const;
  [[nodiscard]] Result<void> read_partition(const client::PartitionInfo& partition, TimestampUs since);

  const store::Store& store_;
  client::TopicName topic_;
  std::stop_token stop_;
  Replaces replaces_ = Replaces::kNothing;
  std::optional<TimestampUs> since_;  // logged_ covers the records from then on
  std::map<client::PartitionRef, Offset> next_;
  std::map<client::PartitionRef, RetriedOffsets> own_;
  KeyTimes logged_;
  KeyTimes retried_;
};

}  // namespace sluice::pipeline
