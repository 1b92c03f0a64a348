// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/kafka_api/groups/state/group_table.hpp"
#include "runtime/modules/kafka_api/groups/transactions/transaction_records.hpp"

namespace sluice::kafka_api {

// All transactional ids, and the groups whose offsets they commit. Pure and not thread-safe.
//
// As with GroupTable, a call changes the table at once and its reply waits in the output. The owner stores the output's records, then
// delivers its replies and sends its steps, and reports each step that a partition has stored. Every call writes a record, if only a
// marker, so a deposed coordinator gives no final answer.
class TransactionTable final : private PendingOffsets {
 public:
  class Output {
   public:
    std::vector<GroupRecord> records{};
    GroupOutbox replies{};

    // Call it once the records are stored. `end` is the offset after the last one.
    [[nodiscard]] std::vector<TransactionStep> take_steps(Offset end);

   private:
    friend class TransactionTable;
    struct Step {
      TransactionStep step;
      std::optional<std::size_t> decision{};  // the index of its record
    };
    std::vector<Step> steps_;
  };

  // Repeats the steps of unfinished transactions. Those that were open in a cluster with another id are aborted. `loaded_at` is the end of
  // the load, on the clock of TransactionCaller::connected_at.
  TransactionTable(LoadedCoordinator loaded, U128 cluster_id, const GroupLimits& limits, Random& random, GroupTime now,
                   Clock::Monotonic loaded_at = {});

  [[nodiscard]] GroupTable& groups() { return groups_; }

  // Aborts the id's open transaction, and fences its previous producer.
  void init_producer(InitProducerCall call, GroupReply<InitProducerResult> reply);
  // Starts a transaction if none is open. Replies once every partition has its begin.
  void extend(const ExtendTransactionCall& call, GroupReply<GroupStatus> reply);
  void commit_offsets(TransactionCommitCall call, GroupReply<GroupBatchStatus> reply);
  // Replies once every partition has its end.
  void end(const EndTransactionCall& call, GroupReply<GroupStatus> reply);
  void describe(const TransactionCaller& caller, GroupReply<DescribeTransactionResult> reply);
  void list(const ListTransactionsCall& call, GroupReply<ListTransactionsResult> reply);

  // The partition has stored the step, or was deleted. Returns the replies that need no further record.
  [[nodiscard]] GroupOutbox on_delivered(const TransactionStep& step);
  // Aborts those of a partition's open transactions that the table does not know.
  void sweep(client::PartitionRef partition, std::span<const partition::TransactionRef> open);
  // As GroupTable::advance(). Returns the ids of the transactions that it aborted for their timeout.
  std::vector<std::string> advance(GroupTime now);
  // Deletes the ids that have been idle for their retention.
  void expire_ids(TimestampUs now);

  // False if the replies in the output can be delivered at once. The record of a completed transaction may still wait for the next output.
  [[nodiscard]] bool has_work() const;
  [[nodiscard]] Output take_output();
  // Returns every outstanding reply, for delivery with a failure.
  [[nodiscard]] GroupOutbox abandon();

 private:
  // A client repeats a request only on a newer connection. So a request on an older one may be a delayed copy, which would act on the
  // producer's next transaction. These are the oldest connections that are still accepted; they are not stored.
  struct Connections {
    Clock::Monotonic of_transactions{};
    Clock::Monotonic of_offsets{};  // TxnOffsetCommit goes to the group's coordinator, for which some clients keep another connection
  };
  struct KnownTransaction : StoredTransaction {
    Connections connections{};
  };
  using Transactions = std::map<std::string, KnownTransaction>;
  struct Lookup {
    GroupError error = GroupError::kNone;
    Transactions::iterator at{};
  };
  // A call that waits for the steps of its transaction.
  struct Waiter {
    Clock::Monotonic deadline{};
    bool caused_steps = false;  // then their delivery proves that the call's record is stored
    std::move_only_function<void(GroupError, GroupOutbox&)> resume{};
  };
  // A transaction that is ongoing or preparing.
  struct Active {
    Clock::Monotonic deadline{};
    std::set<client::PartitionRef> awaited{};
    std::vector<Waiter> waiters{};
  };

  [[nodiscard]] std::set<OffsetKey> pending_keys(const std::string& group) const override;
  void supersede(const std::string& group, const OffsetKey& key, const CommittedOffset* value) override;

  void resume(Transactions::iterator at, Offset record);
  // Both make the next output confirm the leadership. The second also checks the caller's producer id, epoch and connection.
  [[nodiscard]] Lookup find(const TransactionCaller& caller, GroupError if_missing);
  [[nodiscard]] Lookup find_current(const TransactionCaller& caller,
                                    Clock::Monotonic Connections::* oldest = &Connections::of_transactions);
  [[nodiscard]] GroupError check_size(const std::string& id, const StoredTransaction* before, const StoredTransaction& after) const;
  void store(Transactions::iterator at, StoredTransaction next);
  [[nodiscard]] ProducerIdentity next_producer(const StoredTransaction& stored);
  void send_begin(Transactions::iterator at, client::PartitionRef partition);
  void send_ends(Transactions::iterator at, Offset decision, std::optional<std::size_t> decision_index);
  // With `fences`, the producer loses its epoch.
  void decide(Transactions::iterator at, bool commits, bool fences);
  void complete(Transactions::iterator at);
  void reply_after_steps(const std::string& id, bool caused_steps, GroupReply<GroupStatus> reply);

  GroupTable groups_;
  GroupContext& context_;
  const U128 cluster_id_;
  Transactions transactions_;
  std::map<std::string, Active> active_;
  std::map<std::string, std::set<std::string>> ids_by_group_;  // of the ongoing transactions that include the group
  std::size_t bytes_ = 0;
  Output decided_;  // the steps, and the decisions with their offsets in order
  std::set<std::string> dirty_;
  std::set<std::string> completed_;
  bool confirm_ = false;
};

}  // namespace sluice::kafka_api
