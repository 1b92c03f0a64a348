// SPDX-License-Identifier: Apache-2.0
// The records that an import copied from Kafka. See docs/internals/import.md.
#pragma once

#include <map>
#include <mutex>

#include "core/client/client.hpp"

namespace sluice::client {

// The ids of one partition's imported records. They tell these records from those of other writers, also after compaction.
class ImportedIds {
 public:
  ImportedIds(const TopicName& topic, std::uint32_t partition);

  // `source` identifies the old cluster.
  [[nodiscard]] U128 make(Offset offset, TimestampUs origin, std::uint32_t source) const;
  // Returns nothing if the record was not imported.
  [[nodiscard]] std::optional<std::uint32_t> source_of(const LogRecord& stored) const;

 private:
  std::uint64_t topic_hash_;
  std::uint32_t partition_;
};

// Dates imported records by their own timestamps. The log indexes only the time of the import, so a search reads them. Thread-safe.
class ImportedTimes {
 public:
  // Moves `from`, the first offset that was appended at or after `at`, past the imported records that are older than `at`. Blocks.
  // Errors: those of a read; base.timeout, after which the same search continues where it stopped.
  [[nodiscard]] Result<Offset> skip_older(Client& client, node::Node& node, PartitionRef partition, Offset from, TimestampUs at);

 private:
  // All records below `next` are older than `at`.
  struct Progress {
    TimestampUs at{};
    Offset next{};
  };

  [[nodiscard]] Offset resume(PartitionRef partition, TimestampUs at);

  std::mutex mutex_;
  std::map<PartitionRef, Progress> latest_;
};

}  // namespace sluice::client
