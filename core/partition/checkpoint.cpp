// SPDX-License-Identifier: Apache-2.0
// The bytes of a checkpoint. docs/internals/partition-format.md, "Checkpoint".
#include <algorithm>

#include <fmt/format.h>

#include "core/partition/errc.hpp"
#include "core/partition/partition_state.hpp"

namespace sluice::partition {
namespace {

constexpr std::uint16_t kCheckpointVersion = 10;
constexpr std::uint16_t kFirstVersionWithClients = 2;
constexpr std::uint16_t kFirstVersionWithForgotten = 4;
constexpr std::uint16_t kFirstVersionWithResults = 5;
constexpr std::uint16_t kFirstVersionWithGaps = 6;
constexpr std::uint16_t kFirstVersionWithDeferred = 7;
constexpr std::uint16_t kFirstVersionWithProducers = 8;
constexpr std::uint16_t kFirstVersionWithPrefix = 9;
constexpr std::uint16_t kFirstVersionWithTransactions = 10;
constexpr std::size_t kSourcesMaxOfVersion2 = 64;  // and their names were keys

std::unexpected<Error> malformed_checkpoint(std::string_view what) {
  return fail(Errc::kMalformed, fmt::format("partition checkpoint: {}", what));
}

// What follows the epoch of a source.
constexpr int kHasState = 1;
constexpr int kHasForgotten = 2;

bool is_name(Bytes name, std::size_t bytes_max) {
  return !name.empty() && name.size() <= bytes_max;
}

// Both maps are written in ascending order of their keys, so that equal states have equal bytes; a reader insists on it.
bool comes_after(const auto& map, std::string_view key) {
  return map.empty() || map.rbegin()->first < key;
}

Result<std::pair<std::string, GroupPosition>> decode_consumer(ByteReader& reader) {
  const auto name = reader.get_sized();
  const auto epoch = reader.get<std::uint64_t>();
  const auto start = reader.get<std::uint64_t>();
  const auto next = reader.get<std::uint64_t>();
  const auto accounting = decode_accounting(reader);
  if (!accounting || !is_name(*name, kMemberNameMax) || *next < *start)
    return malformed_checkpoint("a consumer group is damaged or truncated");
  return std::pair(std::string(as_text(*name)), GroupPosition{Epoch(*epoch), Offset(*start), Offset(*next), *accounting});
}

Result<std::pair<std::string, SourcePosition>> decode_source(ByteReader& reader, int known_flags) {
  const auto name = reader.get_sized();
  const auto epoch = reader.get<std::uint64_t>();
  const auto flags = reader.get<std::uint8_t>();
  if (!flags || *epoch == 0 || (*flags & ~known_flags) != 0 || !is_name(*name, kSourceNameMax))
    return malformed_checkpoint("a source is damaged or truncated");
  std::pair out(std::string(as_text(*name)), SourcePosition{.epoch = Epoch(*epoch)});
  if ((*flags & kHasState) != 0) {
    const auto section = reader.get_sized();
    if (!section) return malformed_checkpoint("a source state is truncated");
    SLUICE_TRY(StateEnvelope envelope, decode_envelope(*section));
    if (envelope.state.connector != out.first) return malformed_checkpoint("a source has the state of another one");
    if (envelope.base_sequence != 0) return malformed_checkpoint("a source state is a patch");
    out.second.state = std::move(envelope.state);
  }
  if ((*flags & kHasForgotten) != 0) {
    const auto in = reader.get<std::uint64_t>();
    const auto accounting = decode_accounting(reader);
    if (!accounting) return malformed_checkpoint("the counts of forgotten splits are truncated");
    out.second.forgotten = {*in, *accounting};
  }
  return out;
}

Result<std::vector<OffsetRange>> decode_gaps(ByteReader& reader, Offset end) {
  const auto count = reader.get<std::uint32_t>();
  if (!count || *count > kGapsMax) return malformed_checkpoint("the list of gaps is truncated or too long");
  std::vector<OffsetRange> gaps(*count);
  Offset previous;
  for (OffsetRange& gap : gaps) {
    gap.from = Offset(reader.get<std::uint64_t>().value_or(0));
    gap.to = Offset(reader.get<std::uint64_t>().value_or(0));
    if (gap.from < previous || gap.to <= gap.from || gap.to > end) return malformed_checkpoint("a gap is truncated or out of order");
    previous = gap.to;
  }
  return gaps;
}

void encode_source(ByteWriter& writer, const std::string& name, const SourcePosition& position) {
  const bool has_forgotten = position.forgotten != ForgottenSplits{};
  writer.put_sized(name);
  writer.put(position.epoch.value());
  writer.put(static_cast<std::uint8_t>((position.state ? kHasState : 0) | (has_forgotten ? kHasForgotten : 0)));
  if (position.state) writer.put_sized(encode_envelope(StateEnvelope{position.epoch, *position.state}));
  if (!has_forgotten) return;
  writer.put(position.forgotten.in);
  encode(writer, position.forgotten.accounting);
}

}  // namespace

ByteVector PartitionState::encode_checkpoint() const {
  ByteVector out;
  ByteWriter writer(out);
  // A release before splits reads what has none.
  const bool fits_version_2 =
      sources_.size() <= kSourcesMaxOfVersion2 && std::ranges::all_of(sources_, [](const auto& source) { return is_key(source.first); });
  const bool deferred = deferred_op_ != Op(0);
  const bool has_prefix = prefix_.passes != 0;
  const bool has_transactions = !transactions_.empty();
  const bool has_producers = has_transactions || has_prefix || producers_.size() != 0;
  const bool needs_version_6 = has_producers || deferred || !gaps_.empty() || forgotten_group_epoch_ != Epoch{};
  const bool results = needs_version_6 || clients_.has_results();
  const bool has_forgotten = results || forgotten_epoch_ != Epoch{};
  writer.put(has_transactions  ? kFirstVersionWithTransactions
             : has_prefix      ? kFirstVersionWithPrefix
             : has_producers   ? kFirstVersionWithProducers
             : deferred        ? kFirstVersionWithDeferred
             : needs_version_6 ? kFirstVersionWithGaps
             : results         ? kFirstVersionWithResults
             : has_forgotten   ? kFirstVersionWithForgotten
             : fits_version_2  ? std::uint16_t{2}
                               : std::uint16_t{3});
  writer.put(last_op_.value());
  writer.put(last_identity_);
  writer.put(next_offset_.value());
  writer.put(floor_offset_.value());
  writer.put(last_timestamp_.value());
  writer.put(narrow<std::uint32_t>(consumers_.size()));
  for (const auto& [group, position] : consumers_) {
    writer.put_sized(group);
    writer.put(position.epoch.value());
    writer.put(position.start_offset.value());
    writer.put(position.committed_next.value());
    encode(writer, position.accounting);
  }
  if (has_forgotten) {
    writer.put(forgotten_epoch_.value());
    writer.put(forgotten_sequence_);
  }
  writer.put(narrow<std::uint32_t>(sources_.size()));
  for (const auto& [connector, position] : sources_) encode_source(writer, connector, position);
  clients_.encode(writer, results);
  if (needs_version_6) {
    writer.put(forgotten_group_epoch_.value());
    writer.put(narrow<std::uint32_t>(gaps_.size()));
    for (const OffsetRange& gap : gaps_) {
      writer.put(gap.from.value());
      writer.put(gap.to.value());
    }
  }
  if (deferred || has_producers) {
    writer.put(deferred_op_.value());
    writer.put_sized(deferred_checkpoint_);
  }
  if (has_producers) producers_.encode(writer);
  if (has_transactions) transactions_.encode(writer);
  if (has_prefix) encode(writer, prefix_);
  return out;
}

Result<PartitionState> PartitionState::decode_checkpoint(Bytes bytes) {
  ByteReader reader(bytes);
  const auto version = reader.get<std::uint16_t>();
  if (!version) return malformed_checkpoint("empty");
  if (*version > kCheckpointVersion) {
    return fail(Errc::kTooNew, fmt::format("a partition checkpoint has format version {}, this release reads versions up to {}", *version,
                                           kCheckpointVersion));
  }
  if (*version == 0) return malformed_checkpoint("format version 0 does not exist");
  const auto last_op = reader.get<std::uint64_t>();
  const auto identity = reader.get_u128();
  const auto next_offset = reader.get<std::uint64_t>();
  const auto floor_offset = reader.get<std::uint64_t>();
  const auto timestamp = reader.get<std::int64_t>();
  const auto consumer_count = reader.get<std::uint32_t>();
  if (!consumer_count || *floor_offset > *next_offset || *consumer_count > kConsumersMax)
    return malformed_checkpoint("damaged or truncated");
  PartitionState state;
  state.last_op_ = Op(*last_op);
  state.last_identity_ = *identity;
  state.next_offset_ = Offset(*next_offset);
  state.floor_offset_ = Offset(*floor_offset);
  state.last_timestamp_ = TimestampUs(*timestamp);
  for (std::uint32_t i = 0; i < *consumer_count; ++i) {
    SLUICE_TRY(auto consumer, decode_consumer(reader));
    if (!comes_after(state.consumers_, consumer.first)) return malformed_checkpoint("consumer groups are out of order");
    state.consumers_.insert(std::move(consumer));
  }
  const bool results = *version >= kFirstVersionWithResults;
  if (*version >= kFirstVersionWithForgotten) {
    const auto epoch = reader.get<std::uint64_t>();
    const auto sequence = reader.get<std::uint64_t>();
    if (!sequence || (*epoch == 0 && (!results || *sequence != 0)))
      return malformed_checkpoint("truncated, or no epoch of forgotten splits");
    state.forgotten_epoch_ = Epoch(*epoch);
    state.forgotten_sequence_ = *sequence;
  }
  const auto source_count = reader.get<std::uint32_t>();
  if (!source_count || *source_count > kSourcesMax) return malformed_checkpoint("truncated, or more sources than are allowed");
  for (std::uint32_t i = 0; i < *source_count; ++i) {
    SLUICE_TRY(auto source, decode_source(reader, state.forgotten_epoch_ != Epoch{} ? kHasState | kHasForgotten : kHasState));
    if (!comes_after(state.sources_, source.first)) return malformed_checkpoint("sources are out of order");
    state.sources_.insert(std::move(source));
  }
  if (*version >= kFirstVersionWithClients) {
    SLUICE_TRY(state.clients_, ClientTable::decode(reader, results, state.last_op_, state.next_offset_));
  }
  if (*version >= kFirstVersionWithGaps) {
    state.forgotten_group_epoch_ = Epoch(reader.get<std::uint64_t>().value_or(0));
    SLUICE_TRY(state.gaps_, decode_gaps(reader, state.next_offset_));
  }
  if (*version >= kFirstVersionWithDeferred) {
    state.deferred_op_ = Op(reader.get<std::uint64_t>().value_or(0));
    const auto deferred = reader.get_sized();
    const bool is_absent = *version > kFirstVersionWithDeferred && state.deferred_op_ == Op(0) && deferred && deferred->empty();
    if (!deferred || (state.deferred_op_ <= state.last_op_ && !is_absent))
      return malformed_checkpoint("the deferred state is truncated or in the past");
    state.deferred_checkpoint_.assign(deferred->begin(), deferred->end());
  }
  if (*version >= kFirstVersionWithProducers) {
    SLUICE_TRY(state.producers_, ProducerTable::decode(reader));
  }
  if (*version >= kFirstVersionWithTransactions) {
    SLUICE_TRY(state.transactions_, TransactionIndex::decode(reader));
    if (state.transactions_.empty()) return malformed_checkpoint("the list of transactions is empty");
    if (state.stable_offset() > state.next_offset_) return malformed_checkpoint("a transaction lies beyond the partition's end");
    for (const auto& [id, transaction] : state.transactions_.all()) state.producers_.set_pinned(id, transaction.first_offset.has_value());
  }
  if (*version >= kFirstVersionWithTransactions ? !reader.finished() : *version == kFirstVersionWithPrefix) {
    SLUICE_TRY(state.prefix_, decode_prefix(reader));
    if (state.prefix_.end > state.next_offset_ || state.prefix_.published_op > state.last_op_)
      return malformed_checkpoint("the compacted prefix lies beyond the partition's end");
  }
  if (!reader.finished()) return malformed_checkpoint("bytes left over at the end");
  return state;
}

}  // namespace sluice::partition
