// SPDX-License-Identifier: Apache-2.0
// The operations of a partition group other than messages: bodies of its kPartitionOp entries, and the state section of a batch.
// Byte layout: docs/internals/partition-format.md.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/partition/position.hpp"

namespace sluice::partition {

// A reader takes every version up to these and refuses a newer one with both numbers. Version 2 is written for the splits of sources alone,
// version 3 to forget one, version 4 to move a consumer group, version 5 for a placement or to forget a connector,
// version 6 to register a consumer group and for the ops of compacted_prefix.hpp, version 7 for transactions.
inline constexpr std::uint16_t kOpVersion = 7;
inline constexpr std::uint16_t kEnvelopeVersion = 3;  // 3 is written only for a patch

// Raises the epoch of a consumer group. `start` is used if the group is new here.
struct BeginAssignment {
  std::string group{};
  Offset start{};
  Epoch placement{};  // see epoch.hpp
  friend bool operator==(const BeginAssignment&, const BeginAssignment&) = default;
};
struct CommitOffset {
  std::string group{};
  Epoch epoch{};
  Offset committed_next{};
  Accounting accounting{};  // all of it since the start offset
  friend bool operator==(const CommitOffset&, const CommitOffset&) = default;
};
// Lets a consumer group begin anew at `to`, whether or not it is known here: its epoch rises by one, and nothing is accounted for yet.
struct SeekGroup {
  std::string group{};
  Offset to{};
  friend bool operator==(const SeekGroup&, const SeekGroup&) = default;
};
// Adds a consumer group at the partition's floor. A known group keeps its position and its epoch, so its owner is not fenced.
struct RegisterGroup {
  std::string group{};
  friend bool operator==(const RegisterGroup&, const RegisterGroup&) = default;
};
// Raises the epoch of a source.
struct BeginSource {
  std::string connector{};
  Epoch placement{};  // see epoch.hpp
  friend bool operator==(const BeginSource&, const BeginSource&) = default;
};
// Takes back all that the partition knows of a split, if `epoch` is still its newest. No epoch that it ever had is given again.
struct ForgetSplit {
  std::string source{};  // `<key>/<split>`
  Epoch epoch{};
  bool counts = false;  // what came of it, as its state has it, is added to its connector's
  friend bool operator==(const ForgetSplit&, const ForgetSplit&) = default;
};
// Deletes the consumer group `key`, the source `key` and its splits, if they exist. None of their epochs is used again.
struct ForgetConnector {
  std::string key{};
  friend bool operator==(const ForgetConnector&, const ForgetConnector&) = default;
};
// Everything below `floor` may go.
struct Trim {
  Offset floor{};
  friend bool operator==(const Trim&, const Trim&) = default;
};
// What the last section of a batch holds: who wrote it, in which tenure. Alone, as an op, if there are no records to go with it.
struct StateEnvelope {
  Epoch epoch{};
  SourceState state{};
  // Unless it is 0, `state.bytes` is a patch to the stored state, which must have this sequence. Needs feature level 3.
  std::uint64_t base_sequence = 0;

  // The size of the plugin state, after any patch.
  [[nodiscard]] std::size_t state_bytes() const;
  friend bool operator==(const StateEnvelope&, const StateEnvelope&) = default;
};
// Identifies a Kafka transaction. The number rises with each transaction of the producer id.
struct TransactionRef {
  std::int64_t producer_id = 0;
  std::int16_t epoch = 0;
  std::uint64_t number = 0;
  friend bool operator==(const TransactionRef&, const TransactionRef&) = default;
};

// Opens a transaction, unless the partition has seen its number or a higher one. Needs feature level 5.
struct BeginTransaction {
  TransactionRef transaction{};
  std::string transactional_id{};  // only for messages
  friend bool operator==(const BeginTransaction&, const BeginTransaction&) = default;
};

// Closes a transaction. It is the body of an entry of kind kTransactionEnd. An epoch above that of the begin fences the producer.
struct EndTransaction {
  TransactionRef transaction{};
  bool commits = false;
  Offset decision{};  // of the record that decided the outcome, in the coordinator's partition
  friend bool operator==(const EndTransaction&, const EndTransaction&) = default;
};

using PartitionOp = std::variant<BeginAssignment, CommitOffset, BeginSource, Trim, StateEnvelope, ForgetSplit, SeekGroup, ForgetConnector,
                                 RegisterGroup, BeginTransaction, EndTransaction>;

// The transaction that the op begins or ends, or null.
[[nodiscard]] const TransactionRef* transaction_of(const PartitionOp& op);

[[nodiscard]] ByteVector encode(const PartitionOp& op);
// Checks shape and version, not meaning: apply does that.
[[nodiscard]] Result<PartitionOp> decode_op(Bytes bytes);

// Errors: partition.invalid_name, partition.state_too_large.
[[nodiscard]] Result<void> validate(const SourceState& state);
[[nodiscard]] ByteVector encode_envelope(const StateEnvelope& envelope);
[[nodiscard]] Result<StateEnvelope> decode_envelope(Bytes bytes);

// The parts that ops, envelopes and checkpoints share.
void encode(ByteWriter& writer, const Accounting& accounting);
[[nodiscard]] std::optional<Accounting> decode_accounting(ByteReader& reader);

}  // namespace sluice::partition
