// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <sluice/change/encoding_check.hpp>
#include "catalog.hpp"
#include "change.hpp"
#include "checkpoints.hpp"
#include "queued_batch.hpp"

namespace sluice::clickhouse_sink {

// Applies change events as row versions of ReplacingMergeTree tables, and completes their records. One thread at a time.
//
// A version follows from the record's offset, so inserting it again changes nothing.
class Mirror {
 public:
  Mirror(const Settings& settings, const Context& context, Server& server)
      : settings_(settings),
        context_(context),
        server_(server),
        catalog_(settings, context, server),
        checkpoints_(settings, context, server) {}

  // `ordered`: a retried record holds back the later records of its partition.
  void write(std::span<const QueuedBatch> batches, bool ordered);

 private:
  struct Tracked {
    std::uint64_t epoch;
    cdc::TopicTracker tracker;
  };
  using Partition = std::span<const QueuedBatch* const>;

  void write_partition(Partition batches, bool ordered);
  [[nodiscard]] cdc::TopicTracker& tracker_of(const Batch& batch);
  // Returns the number of records that it has read.
  [[nodiscard]] std::size_t decode(Partition batches, cdc::TopicTracker& tracker, bool ordered);
  void decode_event(const Batch& batch, const Record& record, const ChangeEvent& event, cdc::TopicTracker& tracker, Change& common);
  // Returns false if the table was emptied after the dead letter's event.
  [[nodiscard]] bool place_dead_letter(const Record& record, Change& common);
  void apply(cdc::TopicTracker& tracker);
  void insert(std::span<Change> changes, cdc::TopicTracker& tracker);
  void truncate(const Change& change, cdc::TopicTracker& tracker);
  void complete(Partition batches, std::size_t count) const;

  const Settings& settings_;
  const Context& context_;
  Server& server_;
  Catalog catalog_;
  Checkpoints checkpoints_;
  cdc::EncodingCheck encoding_{context_};
  ChangeEventReader reader_{"clickhouse.rejected"};
  std::map<std::string, Tracked> trackers_;
  // Of the partition being written.
  std::vector<Change> changes_;
  std::map<std::size_t, Outcome> failures_;
};

}  // namespace sluice::clickhouse_sink
