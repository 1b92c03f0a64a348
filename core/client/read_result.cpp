// SPDX-License-Identifier: Apache-2.0
#include "core/client/read_result.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "core/entry/batch.hpp"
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

}  // namespace

Result<ReadResult> to_read_result(const ReadRequest& request, node::ReadOutcome outcome, BatchDecoder& decoder) {
  if (request.from < outcome.prefix_end) return from_compacted_prefix(request, outcome);
  const auto owner = std::make_shared<std::vector<std::shared_ptr<const void>>>();
  owner->reserve(outcome.entries.size());
  const std::size_t records_max = std::max<std::size_t>(request.records_max, 1);
  ReadResult result{.next = request.from, .high_watermark = outcome.high_watermark, .owner = owner};
  std::size_t expected = 0;
  for (const entry::SharedEntry& entry : outcome.entries) expected += entry.header().message_count;
  result.records.reserve(request.whole_entries ? expected : std::min(records_max, expected));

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
