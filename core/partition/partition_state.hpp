// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/entry/entry.hpp"
#include "core/partition/client_table.hpp"
#include "core/partition/compacted_prefix.hpp"
#include "core/partition/op.hpp"
#include "core/partition/position.hpp"
#include "core/partition/producer_table.hpp"
#include "core/partition/transaction_index.hpp"

namespace sluice::partition {

// What a partition group keeps beside its records: positions of consumer groups with their accounting, epochs and newest states of
// sources, the last requests of producers, the trim floor, and where its log stands. Deterministic: the same entries give the same state,
// from the log or from a checkpoint and the entries after it. Owned by the partition's shard; not thread-safe.
class PartitionState {
 public:
  // Applies the next committed entry. An op that the rules forbid (fenced, backwards, accounting mismatch …) is an error of kind
  // conflict, not found or invalid input: it changes nothing but the log position, here and at every replay. A body that cannot be read
  // is an error of kind corrupt or give up, and nothing may be applied after it.
  Result<void> apply(const entry::EntryView& entry);

  // What apply() of this op would say now.
  [[nodiscard]] Result<void> check(const PartitionOp& op) const;

  [[nodiscard]] Op last_op() const { return last_op_; }
  [[nodiscard]] U128 last_identity() const { return last_identity_; }  // of the entry last_op(); undefined if there is none
  [[nodiscard]] Offset next_offset() const { return next_offset_; }
  // One past the newest record that is still stored, or the floor if there is none. Only gaps lie between it and next_offset().
  [[nodiscard]] Offset records_end() const;
  // The first record of the oldest open transaction, but at least the floor; next_offset() if none is open. It never decreases.
  [[nodiscard]] Offset stable_offset() const;
  [[nodiscard]] Offset floor_offset() const { return floor_offset_; }  // everything below is trimmed
  [[nodiscard]] TimestampUs last_timestamp() const { return last_timestamp_; }
  [[nodiscard]] const std::map<std::string, GroupPosition, std::less<>>& consumers() const { return consumers_; }
  [[nodiscard]] const std::map<std::string, SourcePosition, std::less<>>& sources() const { return sources_; }
  // No source that begins here gets this epoch or a lower one: a split that is forgotten had it.
  [[nodiscard]] Epoch forgotten_epoch() const { return forgotten_epoch_; }
  // The highest of all states that were forgotten here; 0: none was.
  [[nodiscard]] std::uint64_t forgotten_sequence() const { return forgotten_sequence_; }
  // Offsets that never held a record, ascending. Of the gaps below the floor or in the compacted prefix, only the newest are kept.
  [[nodiscard]] const std::vector<OffsetRange>& gaps() const { return gaps_; }
  // The gaps and the known offsets of transaction markers and aborted records, ascending. Counts of records leave these out.
  [[nodiscard]] std::vector<OffsetRange> offsets_without_records() const;
  [[nodiscard]] const ClientTable& clients() const { return clients_; }
  [[nodiscard]] const ProducerTable& producers() const { return producers_; }
  [[nodiscard]] const TransactionIndex& transactions() const { return transactions_; }
  [[nodiscard]] const CompactedPrefix& prefix() const { return prefix_; }
  [[nodiscard]] const GroupPosition* consumer(std::string_view group) const;
  [[nodiscard]] const SourcePosition* source(std::string_view connector) const;

  // Without a checksum: the checkpoint's file has one.
  [[nodiscard]] ByteVector encode_checkpoint() const;
  [[nodiscard]] static Result<PartitionState> decode_checkpoint(Bytes bytes);

  // Returns a state positioned just before `next`, an entry that this state has already applied. It ignores the bodies of the entries up to
  // last_op() and then becomes this state. It stands in for an earlier state that is no longer known.
  [[nodiscard]] PartitionState deferred_from(const entry::EntryHeader& next) const;

  friend bool operator==(const PartitionState&, const PartitionState&) = default;

 private:
  // These answer the epoch of the tenure that begins with it, or 0.
  Result<Epoch> apply_body(const entry::EntryView& entry);
  Result<Epoch> apply_op(const PartitionOp& op);
  Result<Epoch> apply_op_entry(const entry::EntryView& entry);
  [[nodiscard]] Result<void> check_commit(const CommitOffset& commit) const;
  [[nodiscard]] Result<void> check_forget(const ForgetSplit& forget) const;
  [[nodiscard]] Result<void> check_place(const std::string& group, Offset start) const;
  [[nodiscard]] Result<void> check_state(const StateEnvelope& envelope) const;
  Result<void> store_state(StateEnvelope envelope);
  void record(const entry::EntryHeader& request, const Result<Epoch>& outcome);
  void forget(const ForgetSplit& forget);
  void forget_connector(const std::string& key);
  void add_gap(OffsetRange gap);
  Result<void> publish(PublishPrefix op);
  void trim(Offset floor);

  Op last_op_;
  U128 last_identity_;
  Offset next_offset_;
  Offset floor_offset_;
  TimestampUs last_timestamp_;
  std::map<std::string, GroupPosition, std::less<>> consumers_;
  std::map<std::string, SourcePosition, std::less<>> sources_;
  Epoch forgotten_epoch_;
  std::uint64_t forgotten_sequence_ = 0;
  Epoch forgotten_group_epoch_;  // as forgotten_epoch_, for consumer groups
  CompactedPrefix prefix_;
  std::vector<OffsetRange> gaps_;
  ClientTable clients_;
  ProducerTable producers_;
  TransactionIndex transactions_;
  Op deferred_op_;  // see deferred_from(); 0 if nothing is deferred
  ByteVector deferred_checkpoint_;
};

}  // namespace sluice::partition
