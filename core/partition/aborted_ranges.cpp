// SPDX-License-Identifier: Apache-2.0
#include "core/partition/aborted_ranges.hpp"

#include <algorithm>

#include "core/partition/errc.hpp"

namespace sluice::partition {
namespace {

constexpr std::uint16_t kAbortedBlockVersion = 7;
constexpr std::uint16_t kAbortedBlockKind = 14;

std::unexpected<Error> malformed_aborted() {
  return fail(Errc::kMalformed, "a list of aborted transactions is corrupt or truncated");
}

// The first item that ends above `offset`.
auto first_ending_above(const auto& items, Offset offset) {
  return std::ranges::partition_point(items, [offset](const auto& item) { return item.offsets.to <= offset; });
}

// Ranges and blocks share a layout: a count, and for each item eight bytes and its offsets.
void put_aborted_list(ByteWriter& writer, const auto& items, const auto& head_of) {
  writer.put(narrow<std::uint32_t>(items.size()));
  for (const auto& item : items) {
    writer.put(head_of(item));
    writer.put(item.offsets.from.value());
    writer.put(item.offsets.to.value());
  }
}

template <typename Item, typename Head>
Result<std::vector<Item>> get_aborted_list(ByteReader& reader) {
  std::vector<Item> items;
  for (std::uint32_t left = reader.get<std::uint32_t>().value_or(0); left > 0; --left) {
    const Item item{Head(reader.get<std::uint64_t>().value_or(0)),
                    {Offset(reader.get<std::uint64_t>().value_or(0)), Offset(reader.get<std::uint64_t>().value_or(0))}};
    if (item.offsets.to <= item.offsets.from || (!items.empty() && item.offsets.to < items.back().offsets.to)) return malformed_aborted();
    items.push_back(item);
  }
  if (reader.failed()) return malformed_aborted();
  return items;
}

void put_aborted_ranges(ByteWriter& writer, std::span<const AbortedRange> ranges) {
  put_aborted_list(writer, ranges, [](const AbortedRange& range) { return range.producer_id; });
}

bool take_aborted_block_head(ByteReader& reader) {
  return reader.get<std::uint16_t>() == kAbortedBlockVersion && reader.get<std::uint16_t>() == kAbortedBlockKind;
}

}  // namespace

ByteVector encode_aborted_block(std::span<const AbortedRange> ranges) {
  ByteVector body;
  ByteWriter writer(body);
  writer.put(kAbortedBlockVersion);
  writer.put(kAbortedBlockKind);
  put_aborted_ranges(writer, ranges);
  return body;
}

bool is_aborted_block(Bytes body) {
  ByteReader reader(body);
  return take_aborted_block_head(reader);
}

Result<std::vector<AbortedRange>> decode_aborted_block(Bytes body) {
  ByteReader reader(body);
  if (!take_aborted_block_head(reader)) return malformed_aborted();
  auto ranges = get_aborted_list<AbortedRange, std::int64_t>(reader);
  return reader.finished() ? std::move(ranges) : malformed_aborted();
}

void select_aborted(std::span<const AbortedRange> ranges, OffsetRange offsets, std::vector<AbortedRange>& out) {
  std::copy_if(first_ending_above(ranges, offsets.from), ranges.end(), std::back_inserter(out),
               [&](const AbortedRange& range) { return range.offsets.from < offsets.to; });
}

void AbortedRanges::move_to_block(Op op, std::span<const AbortedRange> ranges) {
  if (recent_.empty()) return;
  // A trim or an earlier block may have removed the first ones since the op was proposed.
  const std::span rest(std::ranges::find(ranges, recent_.front()), ranges.end());
  const std::span moved(recent_.begin(), std::ranges::mismatch(recent_, rest).in1);
  if (moved.empty()) return;
  const Offset from = std::ranges::min(moved, {}, [](const AbortedRange& range) { return range.offsets.from; }).offsets.from;
  blocks_.push_back({op, {from, moved.back().offsets.to}});
  recent_.erase(recent_.begin(), recent_.begin() + std::ssize(moved));
}

void AbortedRanges::forget_below(Offset offset) {
  recent_.erase(recent_.begin(), first_ending_above(recent_, offset));
  blocks_.erase(blocks_.begin(), first_ending_above(blocks_, offset));
}

std::vector<Op> AbortedRanges::blocks_in(OffsetRange offsets) const {
  std::vector<Op> ops;
  for (auto block = first_ending_above(blocks_, offsets.from); block != blocks_.end(); ++block) {
    if (block->offsets.from < offsets.to) ops.push_back(block->op);
  }
  return ops;
}

void AbortedRanges::encode(ByteWriter& writer, std::span<const AbortedRange> hidden) const {
  const auto end_of = [](const AbortedRange& range) { return range.offsets.to; };
  std::vector<AbortedRange> all;
  std::ranges::merge(hidden, recent_, std::back_inserter(all), {}, end_of, end_of);
  put_aborted_ranges(writer, all);
  put_aborted_list(writer, blocks_, [](const AbortedBlock& block) { return block.op.value(); });
}

Result<AbortedRanges> AbortedRanges::decode(ByteReader& reader, std::vector<AbortedRange>& hidden) {
  AbortedRanges out;
  SLUICE_TRY(const auto all, (get_aborted_list<AbortedRange, std::int64_t>(reader)));
  for (const AbortedRange& range : all) (range.producer_id < 0 ? hidden : out.recent_).push_back(range);
  SLUICE_TRY(out.blocks_, (get_aborted_list<AbortedBlock, Op>(reader)));
  return out;
}

}  // namespace sluice::partition
