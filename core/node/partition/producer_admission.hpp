// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "core/entry/entry.hpp"
#include "core/node/group/proposal.hpp"
#include "core/partition/partition_state.hpp"

namespace sluice::node {

// Admits the batches of idempotent Kafka producers to one partition, counting those in flight. Runs on the partition's shard and outlives
// the group.
class ProducerAdmission {
 public:
  // Returns true if the batch is its producer's next one. Otherwise calls `done`, with the first attempt's result or with an error:
  // partition.fenced, partition.out_of_sequence, partition.duplicate_no_result, partition.transaction_state or node.busy.
  // `awaits_gap`: the gap of a power loss is not applied yet.
  [[nodiscard]] bool is_next(const partition::PartitionState& state, const entry::EntryHeader& batch, TimestampUs now, ProposeDone& done,
                             bool awaits_gap = false);
  // Returns the completion with which to propose an admitted batch.
  [[nodiscard]] ProposeDone begin(const entry::EntryHeader& batch, ProposeDone done);
  // Returns the completion with which to propose an op that begins or ends a transaction. Until it runs, the producer's batches are
  // refused if the op closes their transaction.
  [[nodiscard]] ProposeDone begin(const partition::PartitionOp& transaction_op, ProposeDone done);

 private:
  struct InFlight {
    entry::ProducerSequence batch;
    std::uint32_t count = 0;
    std::vector<ProposeDone> retries{};
  };

  struct TransactionOp {
    std::int16_t epoch = 0;
    std::uint64_t closes_below = 0;  // a transaction number
  };

  [[nodiscard]] Result<void> check_transaction(const partition::TransactionIndex& applied, entry::ProducerSequence batch) const;
  [[nodiscard]] Result<void> check_next(const partition::PartitionState& state, entry::ProducerSequence batch, TimestampUs now);
  [[nodiscard]] Result<void> check_first(entry::ProducerSequence batch, std::int32_t expected);
  [[nodiscard]] InFlight* find_in_flight(entry::ProducerSequence batch, std::uint32_t count);
  [[nodiscard]] std::vector<ProposeDone> finish(entry::ProducerSequence batch, std::uint32_t count);

  std::map<std::int64_t, std::deque<InFlight>> in_flight_;      // by producer; no list is empty
  std::map<std::int64_t, entry::ProducerSequence> postponed_;   // the lowest batch of each producer that was asked to retry
  std::multimap<std::int64_t, TransactionOp> transaction_ops_;  // in flight, by producer
};

}  // namespace sluice::node
