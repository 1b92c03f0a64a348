// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "core/client/batch_decoder.hpp"
#include "core/client/types.hpp"
#include "core/entry/frame.hpp"
#include "core/entry/row_blocks.hpp"

namespace sluice::client {

Bytes LogBlock::bytes() const {
  return as_bytes(stored->block.bytes());
}

U128 LogBlock::first_id() const {
  return {stored->first_id.low + first_row, stored->first_id.high};
}

std::uint64_t LogBlock::record_bytes() const {
  const auto before = [&](std::uint32_t row) { return stored->block.record_bytes() * row / stored->block.rows(); };
  return before(first_row + rows) - before(first_row);
}

std::shared_ptr<const void> LogBlock::expand(std::uint64_t bytes_max, std::vector<LogRecord>& out) const {
  const blocks::Block& block = stored->block;
  const std::uint64_t capacity =
      std::min({block.record_bytes(), std::min(bytes_max, block.record_bytes()) + block.row_bytes_bound(), rows * block.row_bytes_bound()});
  entry::BatchView::Buffer buffer = take_batch_buffer(capacity);
  std::byte* end = buffer.get();
  const auto kept = [&](Bytes part) {
    std::byte* const begin = std::exchange(end, entry::frame::put(end, part));
    return Bytes(begin, part.size());
  };
  std::vector<std::optional<HeadersView>> shared_headers(block.parts().size());
  entry::BlockRecords records(*stored, first_row);
  std::uint64_t total = 0;
  for (std::uint32_t row = 0; row < rows && total <= bytes_max; ++row) {
    RecordView record = records.next();
    total += entry::record_bytes(record);
    if (record.key) record.key = kept(*record.key);
    if (record.payload) record.payload = kept(*record.payload);
    const std::size_t part = block.part_of(first_row + row);
    std::optional<HeadersView>& shared = shared_headers[part];
    record.headers = shared ? *shared : HeadersView::from_checked(kept(record.headers.encoded()));
    if (!shared && block.parts()[part].shape().has_constant_headers()) shared = record.headers;
    out.push_back({offset + row, timestamp, record});
  }
  return buffer;
}

}  // namespace sluice::client
