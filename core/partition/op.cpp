// SPDX-License-Identifier: Apache-2.0
#include "core/partition/op.hpp"

#include <fmt/format.h>

#include "core/base/overload.hpp"
#include "core/partition/errc.hpp"
#include "core/partition/state_patch.hpp"

namespace sluice::partition {
namespace {

enum class OpKind : std::uint16_t {
  kBeginAssignment = 1,
  kCommitOffset = 2,
  kBeginSource = 3,
  kTrim = 4,
  kStoreState = 5,
  kForgetSplit = 6,
  kSeekGroup = 7,
  kForgetConnector = 8,
  kRegisterGroup = 11,  // CompactionOp has 9 and 10
  kBeginTransaction = 12,
  kEndTransaction = 13,  // a block of aborted ranges has 14
};

constexpr std::uint16_t kFirstVersionWithPlacement = 5;
constexpr std::uint16_t kPatchEnvelopeVersion = 3;

std::unexpected<Error> malformed_op(std::string_view what) {
  return fail(Errc::kMalformed, fmt::format("partition op: {}", what));
}

Result<void> check_op_version(std::string_view what, std::uint16_t version, std::uint16_t newest) {
  if (version > newest) {
    return fail(Errc::kTooNew, fmt::format("a {} has format version {}, this release reads versions up to {}", what, version, newest));
  }
  if (version == 0) return fail(Errc::kMalformed, fmt::format("a {} has format version 0, which does not exist", what));
  return {};
}

std::optional<std::string> get_op_text(ByteReader& reader) {
  const auto bytes = reader.get_sized();
  if (!bytes) return std::nullopt;
  return std::string(as_text(*bytes));
}

std::uint16_t version_for(const std::string& source) {
  return is_key(source) ? 1 : 2;
}

Epoch placement_of(const PartitionOp& op) {
  if (const auto* begin = std::get_if<BeginAssignment>(&op)) return begin->placement;
  if (const auto* begin = std::get_if<BeginSource>(&op)) return begin->placement;
  return {};
}

// Returns nothing if the op is cut short, or has the field although it is 0.
std::optional<Epoch> get_placement(ByteReader& reader, std::uint16_t version) {
  if (version < kFirstVersionWithPlacement) return Epoch{};
  const std::uint64_t placement = reader.get<std::uint64_t>().value_or(0);
  return placement == 0 ? std::nullopt : std::optional(Epoch(placement));
}

std::uint16_t version_for(const PartitionOp& op) {
  if (placement_of(op) != Epoch{} || std::holds_alternative<ForgetConnector>(op)) return kFirstVersionWithPlacement;
  if (const auto* begin = std::get_if<BeginSource>(&op)) return version_for(begin->connector);
  if (const auto* envelope = std::get_if<StateEnvelope>(&op)) return version_for(envelope->state.connector);
  if (std::holds_alternative<ForgetSplit>(op)) return 3;
  if (std::holds_alternative<SeekGroup>(op)) return 4;
  if (std::holds_alternative<RegisterGroup>(op)) return 6;
  return transaction_of(op) != nullptr ? 7 : 1;
}

void put_transaction_op(ByteWriter& writer, const PartitionOp& op) {
  const auto* end = std::get_if<EndTransaction>(&op);
  const TransactionRef& transaction = *transaction_of(op);
  writer.put(std::to_underlying(end != nullptr ? OpKind::kEndTransaction : OpKind::kBeginTransaction));
  writer.put(transaction.producer_id);
  writer.put(transaction.epoch);
  writer.put(transaction.number);
  if (end == nullptr) return writer.put_sized(std::get<BeginTransaction>(op).transactional_id);
  writer.put(static_cast<std::uint8_t>(end->commits ? 1 : 0));
  writer.put(end->decision.value());
}

std::optional<PartitionOp> get_transaction_op(ByteReader& reader, OpKind kind) {
  const TransactionRef transaction{.producer_id = reader.get<std::int64_t>().value_or(-1),
                                   .epoch = reader.get<std::int16_t>().value_or(-1),
                                   .number = reader.get<std::uint64_t>().value_or(0)};
  if (transaction.producer_id < 0 || transaction.epoch < 0) return std::nullopt;
  if (kind == OpKind::kBeginTransaction) {
    auto id = get_op_text(reader);
    return id ? std::optional<PartitionOp>(BeginTransaction{transaction, *std::move(id)}) : std::nullopt;
  }
  const auto commits = reader.get<std::uint8_t>();
  const auto decision = reader.get<std::uint64_t>();
  if (!decision || *commits > 1) return std::nullopt;
  return EndTransaction{transaction, *commits == 1, Offset(*decision)};
}

}  // namespace

const TransactionRef* transaction_of(const PartitionOp& op) {
  if (const auto* begin = std::get_if<BeginTransaction>(&op)) return &begin->transaction;
  const auto* end = std::get_if<EndTransaction>(&op);
  return end != nullptr ? &end->transaction : nullptr;
}

void encode(ByteWriter& writer, const Accounting& accounting) {
  for (const std::uint64_t count :
       {accounting.delivered, accounting.filtered, accounting.skipped, accounting.dead_lettered, accounting.expired, accounting.gap}) {
    writer.put(count);
  }
}

std::optional<Accounting> decode_accounting(ByteReader& reader) {
  Accounting out;
  for (std::uint64_t* count : {&out.delivered, &out.filtered, &out.skipped, &out.dead_lettered, &out.expired, &out.gap}) {
    const auto value = reader.get<std::uint64_t>();
    if (!value) return std::nullopt;
    *count = *value;
  }
  return out;
}

ByteVector encode(const PartitionOp& op) {
  ByteVector out;
  ByteWriter writer(out);
  writer.put(version_for(op));
  const auto put_kind = [&](OpKind kind) { writer.put(static_cast<std::uint16_t>(kind)); };
  std::visit(Overload{
                 [&](const BeginAssignment& begin) {
                   put_kind(OpKind::kBeginAssignment);
                   writer.put_sized(begin.group);
                   writer.put(begin.start.value());
                 },
                 [&](const CommitOffset& commit) {
                   put_kind(OpKind::kCommitOffset);
                   writer.put_sized(commit.group);
                   writer.put(commit.epoch.value());
                   writer.put(commit.committed_next.value());
                   encode(writer, commit.accounting);
                 },
                 [&](const BeginSource& begin) {
                   put_kind(OpKind::kBeginSource);
                   writer.put_sized(begin.connector);
                 },
                 [&](const Trim& trim) {
                   put_kind(OpKind::kTrim);
                   writer.put(trim.floor.value());
                 },
                 [&](const StateEnvelope& envelope) {
                   put_kind(OpKind::kStoreState);
                   writer.put_sized(encode_envelope(envelope));
                 },
                 [&](const ForgetSplit& forget) {
                   put_kind(OpKind::kForgetSplit);
                   writer.put_sized(forget.source);
                   writer.put(forget.epoch.value());
                   writer.put(static_cast<std::uint8_t>(forget.counts ? 1 : 0));
                 },
                 [&](const SeekGroup& seek) {
                   put_kind(OpKind::kSeekGroup);
                   writer.put_sized(seek.group);
                   writer.put(seek.to.value());
                 },
                 [&](const ForgetConnector& forget) {
                   put_kind(OpKind::kForgetConnector);
                   writer.put_sized(forget.key);
                 },
                 [&](const RegisterGroup& added) {
                   put_kind(OpKind::kRegisterGroup);
                   writer.put_sized(added.group);
                 },
                 [&](const BeginTransaction&) { put_transaction_op(writer, op); },
                 [&](const EndTransaction&) { put_transaction_op(writer, op); },
             },
             op);
  if (const Epoch placement = placement_of(op); placement != Epoch{}) writer.put(placement.value());
  return out;
}

Result<PartitionOp> decode_op(Bytes bytes) {
  ByteReader reader(bytes);
  const auto version = reader.get<std::uint16_t>();
  const auto kind = reader.get<std::uint16_t>();
  if (!kind) return malformed_op("shorter than its head");
  SLUICE_CHECK(check_op_version("partition op", *version, kOpVersion));
  std::optional<PartitionOp> op;
  switch (static_cast<OpKind>(*kind)) {
    case OpKind::kBeginAssignment: {
      auto group = get_op_text(reader);
      const auto start = reader.get<std::uint64_t>();
      const auto placement = get_placement(reader, *version);
      if (start && placement) op = BeginAssignment{*std::move(group), Offset(*start), *placement};
      break;
    }
    case OpKind::kCommitOffset: {
      auto group = get_op_text(reader);
      const auto epoch = reader.get<std::uint64_t>();
      const auto next = reader.get<std::uint64_t>();
      const auto accounting = decode_accounting(reader);
      if (accounting) op = CommitOffset{*std::move(group), Epoch(*epoch), Offset(*next), *accounting};
      break;
    }
    case OpKind::kBeginSource: {
      auto connector = get_op_text(reader);
      const auto placement = get_placement(reader, *version);
      if (connector && placement) op = BeginSource{*std::move(connector), *placement};
      break;
    }
    case OpKind::kTrim: {
      const auto floor = reader.get<std::uint64_t>();
      if (floor) op = Trim{Offset(*floor)};
      break;
    }
    case OpKind::kStoreState: {
      const auto section = reader.get_sized();
      if (!section) break;
      SLUICE_TRY(op, decode_envelope(*section));
      break;
    }
    case OpKind::kForgetSplit: {
      auto source = get_op_text(reader);
      const auto epoch = reader.get<std::uint64_t>();
      const auto counts = reader.get<std::uint8_t>();
      if (counts && *counts <= 1) op = ForgetSplit{*std::move(source), Epoch(*epoch), *counts == 1};
      break;
    }
    case OpKind::kSeekGroup: {
      auto group = get_op_text(reader);
      const auto to = reader.get<std::uint64_t>();
      if (to) op = SeekGroup{*std::move(group), Offset(*to)};
      break;
    }
    case OpKind::kForgetConnector:
      if (auto key = get_op_text(reader)) op = ForgetConnector{*std::move(key)};
      break;
    case OpKind::kRegisterGroup:
      if (auto group = get_op_text(reader)) op = RegisterGroup{*std::move(group)};
      break;
    case OpKind::kBeginTransaction:
    case OpKind::kEndTransaction:
      op = get_transaction_op(reader, static_cast<OpKind>(*kind));
      break;
    default:
      return malformed_op(fmt::format("kind {} does not exist in version {}", *kind, *version));
  }
  if (!op) return malformed_op("truncated, or a flag that is none");
  if (!reader.finished()) return malformed_op("bytes left over at the end");
  return *std::move(op);
}

Result<void> validate(const SourceState& state) {
  if (state.connector.empty() || state.connector.size() > kSourceNameMax) {
    return fail(Errc::kInvalidName, fmt::format("a source name has {} bytes, 1 to {} are allowed", state.connector.size(), kSourceNameMax));
  }
  if (state.writer_version.size() > kWriterVersionMax) {
    return fail(Errc::kInvalidName, fmt::format("the plugin version in the state of '{}' has {} bytes, at most {} are allowed",
                                                state.connector, state.writer_version.size(), kWriterVersionMax));
  }
  if (state.bytes.size() > kSourceStateBytesMax) {
    return fail(Errc::kStateTooLarge, fmt::format("the state of source '{}' has {} bytes, at most {} are allowed", state.connector,
                                                  state.bytes.size(), kSourceStateBytesMax));
  }
  return {};
}

std::size_t StateEnvelope::state_bytes() const {
  return base_sequence == 0 ? state.bytes.size() : patched_size(state.bytes).value_or(0);
}

ByteVector encode_envelope(const StateEnvelope& envelope) {
  const SourceState& state = envelope.state;
  ByteVector out;
  out.reserve(128 + state.connector.size() + state.writer_version.size() + state.bytes.size());
  ByteWriter writer(out);
  writer.put(envelope.base_sequence != 0 ? kPatchEnvelopeVersion : version_for(state.connector));
  writer.put(envelope.epoch.value());
  writer.put_sized(state.connector);
  writer.put(state.state_version);
  writer.put_sized(state.writer_version);
  writer.put(state.sequence);
  writer.put(state.in);
  encode(writer, state.accounting);
  if (envelope.base_sequence != 0) writer.put(envelope.base_sequence);
  writer.put_sized(state.bytes);
  return out;
}

Result<StateEnvelope> decode_envelope(Bytes bytes) {
  ByteReader reader(bytes);
  const auto version = reader.get<std::uint16_t>();
  if (!version) return fail(Errc::kMalformed, "source state: empty");
  SLUICE_CHECK(check_op_version("source state", *version, kEnvelopeVersion));
  const auto epoch = reader.get<std::uint64_t>();
  auto connector = get_op_text(reader);
  const auto state_version = reader.get<std::uint32_t>();
  auto writer_version = get_op_text(reader);
  const auto sequence = reader.get<std::uint64_t>();
  const auto in = reader.get<std::uint64_t>();
  const auto accounting = decode_accounting(reader);
  const bool is_patch = *version == kPatchEnvelopeVersion;
  const std::uint64_t base_sequence = is_patch ? reader.get<std::uint64_t>().value_or(0) : 0;
  const auto opaque = reader.get_sized();
  if (!opaque || !reader.finished()) return fail(Errc::kMalformed, "source state: truncated, or bytes left over at the end");
  if (is_patch && (base_sequence == 0 || patched_size(*opaque).value_or(SIZE_MAX) > kSourceStateBytesMax))
    return fail(Errc::kMalformed, "source state: the patch is invalid");
  SourceState state{.connector = *std::move(connector),
                    .state_version = *state_version,
                    .writer_version = *std::move(writer_version),
                    .sequence = *sequence,
                    .accounting = *accounting,
                    .in = *in,
                    .bytes = ByteVector(opaque->begin(), opaque->end())};
  if (const auto valid = validate(state); !valid) return fail(Errc::kMalformed, "source state: " + valid.error().message());
  return StateEnvelope{Epoch(*epoch), std::move(state), base_sequence};
}

}  // namespace sluice::partition
