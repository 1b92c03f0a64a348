// SPDX-License-Identifier: Apache-2.0
#include "core/client/read_result.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "core/entry/batch.hpp"
#include "core/entry/row_blocks.hpp"
#include "core/partition/compacted_block.hpp"

namespace sluice::client {
namespace {

std::size_t weight_of(const RecordView& record) {
  return (record.key ? record.key->size() : 0) + (record.payload ? record.payload->size() : 0);
}

Result<ReadResult> from_compacted_prefix(const ReadRequest& request, const node::ReadOutcome& outcome) {
  ReadResult result{
      .next = std::max(request.from, outcome.gap_end), .high_watermark = outcome.high_watermark, .compacted_end = outcome.prefix_end};
  if (!outcome.entries.empty()) {
    SLUICE_TRY(const partition::DecodedBlock block, partition::decode_block(outcome.entries.front().view.body()));
    const std::span rest(std::ranges::lower_bound(block.records, request.from, {}, &entry::PositionedRecord::offset), block.records.end());
    result.owner = block.owner;
    result.compacted_records = rest.size() + outcome.prefix_records_after;
    std::uint64_t bytes = 0;
    for (const entry::PositionedRecord& found : rest) {
      bytes += weight_of(found.record);
      const bool full = !result.records.empty() && (result.records.size() >= request.records_max || bytes > request.bytes_max);
      if (full && !request.whole_entries) break;
      result.records.push_back({found.offset, found.timestamp, found.record});
      result.next = found.offset.next();
    }
  }
  result.gap_offsets = result.next - request.from - result.records.size();
  return result;
}

// Appends the entry's rows from `from` on.
Result<void> append_blocks(const entry::SharedEntry& entry, Offset from, std::vector<LogBlock>& out) {
  SLUICE_TRY(entry::BlockEntry parsed, entry::BlockEntry::parse(entry.view, take_batch_buffer));
  std::shared_ptr<const void> bytes = parsed.inflated ? nullptr : entry.owner;
  const auto owner = std::make_shared<std::pair<entry::BlockEntry, std::shared_ptr<const void>>>(std::move(parsed), std::move(bytes));
  Offset offset = entry.header().base_offset;
  for (const entry::StoredBlock& stored : owner->first.blocks) {
    LogBlock block{.stored = {owner, &stored}, .offset = offset, .timestamp = entry.header().base_timestamp, .rows = stored.block.rows()};
    offset = block.next_offset();
    if (offset <= from) continue;
    if (block.offset < from) block.drop_front(narrow<std::uint32_t>(from - block.offset));
    out.push_back(std::move(block));
  }
  return {};
}

// Returns the entries with row blocks at the start of `entries`. A short run before other records is not worth a write of its own.
std::span<const entry::SharedEntry> leading_blocks(std::span<const entry::SharedEntry> entries, bool is_mixed) {
  const std::uint64_t rows_min = is_mixed ? 4000 : 1000;  // a batch of change events has about 4000 records
  std::uint64_t rows = 0;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const entry::EntryHeader& header = entries[i].header();
    if (!header.has(entry::flag::kRowBlocks) && header.next_offset > header.base_offset) return entries.first(rows < rows_min ? 0 : i);
    rows += header.message_count;
  }
  return entries;
}

// Expands the blocks within the request's limits. `bytes` is the weight of the result so far.
void append_rows(std::span<LogBlock> blocks, const ReadRequest& request, std::uint64_t& bytes, ReadResult& result,
                 std::vector<std::shared_ptr<const void>>& owners) {
  const std::size_t records_max = std::max<std::size_t>(request.records_max, 1);
  for (LogBlock& block : blocks) {
    const std::size_t before = result.records.size();
    if (before >= records_max || bytes > request.bytes_max) break;
    block.rows = narrow<std::uint32_t>(std::min<std::size_t>(block.rows, records_max - before));
    owners.push_back(block.expand(request.bytes_max - bytes, result.records));
    for (const LogRecord& added : std::span(result.records).subspan(before)) bytes += entry::record_bytes(added.record);
    if (bytes > request.bytes_max && result.records.size() > 1 && !request.whole_entries) result.records.pop_back();
    if (result.records.size() == before) break;
    result.gap_offsets += block.offset - result.next;
    result.next = result.records.back().offset.next();
  }
}

}  // namespace

Result<ReadResult> to_read_result(const ReadRequest& request, node::ReadOutcome outcome, BatchDecoder& decoder) {
  if (request.from < outcome.prefix_end) return from_compacted_prefix(request, outcome);
  const auto owner = std::make_shared<std::vector<std::shared_ptr<const void>>>();
  owner->reserve(outcome.entries.size());
  const std::size_t records_max = std::max<std::size_t>(request.records_max, 1);
  ReadResult result{.next = request.from, .high_watermark = outcome.high_watermark, .owner = owner};
  std::size_t expected = 0;
  for (const entry::SharedEntry& entry : outcome.entries) expected += entry.header().message_count;
  if (!request.whole_entries) expected = std::min(records_max, expected);

  std::uint64_t bytes = 0;
  for (entry::SharedEntry& entry : outcome.entries) {
    const entry::EntryHeader& header = entry.header();
    if (header.next_offset <= result.next) continue;
    if (header.kind == entry::EntryKind::kGap) {
      result.gap_offsets += header.next_offset - std::max(header.base_offset, result.next);
      result.next = header.next_offset;
      continue;
    }
    if (result.records.size() >= records_max) break;
    if (header.has(entry::flag::kRowBlocks)) {
      std::vector<LogBlock> blocks;
      SLUICE_CHECK(append_blocks(entry, result.next, blocks));
      // In a stream, mixed blocks alternate with records. Ending a read at each change would make the batches small.
      const bool is_mixed = !blocks.empty() && blocks.front().stored->block.is_mixed();
      const bool keeps_blocks = request.row_blocks && (!is_mixed || result.records.empty());
      const auto run = leading_blocks({&entry, keeps_blocks ? std::to_address(outcome.entries.end()) : &entry}, is_mixed);
      if (!run.empty() && header.base_offset <= result.next) {
        if (result.next > request.from) break;
        result.blocks = std::move(blocks);
        result.next = header.next_offset;
        for (const entry::SharedEntry& next : run.subspan(1)) {
          if (next.header().base_offset > result.next) break;
          if (next.header().message_count > 0) SLUICE_CHECK(append_blocks(next, result.next, result.blocks));
          result.next = next.header().next_offset;
        }
        break;
      }
      append_rows(blocks, request, bytes, result, *owner);
      if (result.next < header.next_offset) break;
      continue;
    }
    result.records.reserve(expected);
    SLUICE_TRY(const entry::BatchView batch, decoder.decode(entry.view));
    owner->push_back(batch.inflated() ? std::shared_ptr<const void>(batch.inflated()) : std::move(entry.owner));
    for (auto it = batch.from(result.next); it != batch.end(); ++it) {
      const entry::PositionedRecord found = *it;
      bytes += weight_of(found.record);
      const bool full = result.records.size() >= records_max || (bytes > request.bytes_max && !result.records.empty());
      if (full && !request.whole_entries) return result;
      result.records.push_back({found.offset, found.timestamp, found.record});
      result.gap_offsets += found.offset - result.next;
      result.next = found.offset.next();
    }
  }
  return result;
}

Completion<node::ReadOutcome> decode_later(const ReadRequest& request, std::shared_ptr<BatchDecoder> decoder,
                                           Completion<UndecodedRead> done) {
  return [request, decoder = std::move(decoder), done = std::move(done)](Result<node::ReadOutcome> outcome) mutable {
    if (!outcome) return done(fail(std::move(outcome).error()));
    done([request, decoder, found = *std::move(outcome)]() mutable { return to_read_result(request, std::move(found), *decoder); });
  };
}

}  // namespace sluice::client
