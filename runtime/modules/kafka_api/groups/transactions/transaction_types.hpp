// SPDX-License-Identifier: Apache-2.0
// The stored state of a transactional id, and the calls that change it. See docs/internals/transactions.md.
#pragma once

#include <array>

#include "core/base/clock.hpp"
#include "core/partition/op.hpp"
#include "runtime/modules/kafka_api/groups/state/group_calls.hpp"

namespace sluice::kafka_api {

enum class TransactionState : std::uint8_t { kEmpty, kOngoing, kPrepareCommit, kPrepareAbort, kCompleteCommit, kCompleteAbort };
// Kafka's names, by state. Sluice never has the last two.
inline constexpr std::array<std::string_view, 8> kTransactionStateNames{
    "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence"};
[[nodiscard]] constexpr std::string_view to_string(TransactionState state) {
  return kTransactionStateNames.at(static_cast<std::size_t>(state));
}

struct ProducerIdentity {
  std::int64_t id = -1;
  std::int16_t epoch = -1;
  friend bool operator==(const ProducerIdentity&, const ProducerIdentity&) = default;
};

// A transactional id with its current or last transaction.
struct StoredTransaction {
  U128 cluster_id{};  // differs after a restore, which may have lost any of the producer's requests
  ProducerIdentity producer{};
  ProducerIdentity previous{};  // of a producer that asked for a new epoch, and may repeat that request
  StreamScope scope{};          // of the API key that first initialised the id
  std::chrono::milliseconds timeout{};
  TransactionState state = TransactionState::kEmpty;
  std::uint64_t number = 0;
  TimestampUs started_at{};
  TimestampUs updated_at{};
  std::map<OffsetKey, client::PartitionRef> partitions{};  // until the transaction is complete
  std::map<std::string, GroupOffsets> offsets{};           // by group, until it is decided

  [[nodiscard]] bool is_preparing() const { return state == TransactionState::kPrepareCommit || state == TransactionState::kPrepareAbort; }
  friend bool operator==(const StoredTransaction&, const StoredTransaction&) = default;
};

struct LoadedTransaction {
  StoredTransaction stored{};
  Offset record{};  // in the coordinator's partition
};
using LoadedTransactions = std::map<std::string, LoadedTransaction>;  // by transactional id

// A begin or an end that must reach one partition. It may be sent any number of times, in any order with other steps.
struct TransactionStep {
  std::string transactional_id{};  // empty for a transaction that the coordinator does not know
  client::PartitionRef partition{};
  partition::PartitionOp op{};
};

struct TransactionCaller {
  std::string transactional_id{};
  StreamScope scope{};
  ProducerIdentity producer{};
  Clock::Monotonic connected_at{};  // orders the connections of this node
};

// `caller.producer` is set if a running producer wants a new epoch.
struct InitProducerCall {
  TransactionCaller caller{};
  std::chrono::milliseconds timeout{};
};
struct InitProducerResult {
  GroupError error = GroupError::kNone;
  ProducerIdentity producer{};
};

// AddPartitionsToTxn or AddOffsetsToTxn.
struct ExtendTransactionCall {
  TransactionCaller caller{};
  std::map<OffsetKey, client::PartitionRef> partitions{};
  std::optional<std::string> group{};
};

struct TransactionCommitCall {
  TransactionCaller caller{};
  CommitCall commit{};
};

struct EndTransactionCall {
  TransactionCaller caller{};
  bool commits = false;
};

struct DescribeTransactionResult {
  GroupError error = GroupError::kNone;
  StoredTransaction transaction{};
};

// An empty filter matches everything.
struct ListTransactionsCall {
  StreamScope scope{};
  std::set<std::string, std::less<>> states{};
  std::set<std::int64_t> producer_ids{};
  std::optional<std::chrono::milliseconds> older_than{};
};
struct ListTransactionsResult {
  struct Item {
    std::string transactional_id{};
    std::int64_t producer_id = -1;
    TransactionState state = TransactionState::kEmpty;
  };
  GroupError error = GroupError::kNone;
  std::vector<Item> items{};
};

}  // namespace sluice::kafka_api
