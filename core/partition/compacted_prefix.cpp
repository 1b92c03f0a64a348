// SPDX-License-Identifier: Apache-2.0
#include "core/partition/compacted_prefix.hpp"

#include <algorithm>

#include "core/partition/errc.hpp"

namespace sluice::partition {
namespace {

constexpr std::uint16_t kCompactionOpVersion = 6;
constexpr std::size_t kPrefixBlockBytes = 36;

template <typename Strong>
Strong get_or_zero(ByteReader& reader) {
  return Strong(reader.get<typename Strong::Value>().value_or(0));
}

std::unexpected<Error> malformed_prefix() {
  return fail(Errc::kMalformed, "the list of compacted blocks is truncated or out of order");
}

}  // namespace

std::span<const PrefixBlock> CompactedPrefix::blocks_from(Offset offset) const {
  return {std::ranges::upper_bound(blocks, offset, {}, &PrefixBlock::end), blocks.end()};
}

std::uint64_t CompactedPrefix::records_from(Offset offset) const {
  if (blocks.empty()) return 0;
  const std::size_t skipped = blocks.size() - blocks_from(offset).size();
  return blocks.back().records_through - (skipped == 0 ? 0 : blocks[skipped - 1].records_through);
}

std::uint64_t CompactedPrefix::bytes_from(Offset offset) const {
  std::uint64_t sum = 0;
  for (const PrefixBlock& block : blocks_from(offset)) sum += block.bytes;
  return sum;
}

void put_op_head(ByteWriter& writer, CompactionOp kind) {
  writer.put(kCompactionOpVersion);
  writer.put(static_cast<std::uint16_t>(kind));
}

bool is_op(Bytes body, CompactionOp kind) {
  ByteReader reader(body);
  return reader.get<std::uint16_t>() == kCompactionOpVersion && reader.get<std::uint16_t>() == static_cast<std::uint16_t>(kind);
}

void encode(ByteWriter& writer, const CompactedPrefix& prefix) {
  writer.put(prefix.end.value());
  writer.put(prefix.published_op.value());
  writer.put(prefix.published_at.value());
  writer.put(prefix.first_tombstone.value());
  writer.put(prefix.aging_end.value());
  writer.put(prefix.aging_since.value());
  writer.put(prefix.passes);
  writer.put(prefix.removed);
  writer.put(narrow<std::uint32_t>(prefix.blocks.size()));
  for (const PrefixBlock& block : prefix.blocks) {
    writer.put(block.op.value());
    writer.put(block.end.value());
    writer.put(block.records_through);
    writer.put(block.last_timestamp.value());
    writer.put(block.bytes);
  }
}

Result<CompactedPrefix> decode_prefix(ByteReader& reader) {
  CompactedPrefix prefix;
  prefix.end = get_or_zero<Offset>(reader);
  prefix.published_op = get_or_zero<Op>(reader);
  prefix.published_at = get_or_zero<TimestampUs>(reader);
  prefix.first_tombstone = get_or_zero<Offset>(reader);
  prefix.aging_end = get_or_zero<Offset>(reader);
  prefix.aging_since = get_or_zero<TimestampUs>(reader);
  prefix.passes = reader.get<std::uint64_t>().value_or(0);
  prefix.removed = reader.get<std::uint64_t>().value_or(0);
  const auto count = reader.get<std::uint32_t>();
  if (!count || *count > reader.remaining() / kPrefixBlockBytes) return malformed_prefix();
  if (prefix.passes == 0 || prefix.first_tombstone > prefix.end || prefix.aging_end > prefix.end) return malformed_prefix();
  prefix.blocks.resize(*count);
  PrefixBlock previous;
  for (PrefixBlock& block : prefix.blocks) {
    block.op = get_or_zero<Op>(reader);
    block.end = get_or_zero<Offset>(reader);
    block.records_through = reader.get<std::uint64_t>().value_or(0);
    block.last_timestamp = get_or_zero<TimestampUs>(reader);
    block.bytes = reader.get<std::uint32_t>().value_or(0);
    const bool ascends = block.op > previous.op && block.end > previous.end && block.records_through > previous.records_through;
    if (!ascends || block.end > prefix.end) return malformed_prefix();
    previous = block;
  }
  return prefix;
}

ByteVector encode(const PublishPrefix& publish) {
  ByteVector out;
  ByteWriter writer(out);
  put_op_head(writer, CompactionOp::kPublish);
  writer.put(publish.from.value());
  encode(writer, publish.prefix);
  return out;
}

Result<PublishPrefix> decode_publish(Bytes body) {
  if (!is_op(body, CompactionOp::kPublish)) return malformed_prefix();
  ByteReader reader(body.subspan(kOpHeadBytes));
  PublishPrefix publish{.from = get_or_zero<Offset>(reader)};
  SLUICE_TRY(publish.prefix, decode_prefix(reader));
  if (!reader.finished() || publish.from > publish.prefix.end) return malformed_prefix();
  return publish;
}

}  // namespace sluice::partition
