// SPDX-License-Identifier: Apache-2.0
// Parses the input as a row block. An accepted block must expand to exactly the size that the parser computed, also from inside.
#include "core/entry/row_blocks.hpp"

namespace sluice::entry {
namespace {

void fuzz(Bytes input) {
  const auto as_entry_body = parse_blocks(input, 1);
  SLUICE_ASSERT(!as_entry_body || as_entry_body->size() == 1);

  const auto block = blocks::Block::parse(as_text(input));
  BatchBuilder builder;
  if (!block || !builder.add_block(*block, {})) return;
  EntryStamp stamp{};
  stamp.op = Op(1);
  const SharedEntry entry = std::move(builder).finish(std::nullopt, Codec::kLz4).value().stamp(stamp);
  const BatchView batch = BatchView::parse(EntryView::verify(entry.view.bytes()).value()).value();
  std::size_t size = 0;
  for (const PositionedRecord found : batch) {
    size += frame_bytes(found.record);
    SLUICE_ASSERT(record_bytes(found.record) <= block->row_bytes_bound());
  }
  SLUICE_ASSERT(size == block->expanded_bytes() && size <= blocks::kExpandedBytesMax);
  const std::uint32_t middle = block->rows() / 2;
  blocks::Expander expander(*block, middle);
  expander.next();
  SLUICE_ASSERT(expander.payload() == as_text(*(*batch.from(Offset(middle))).record.payload));
}

}  // namespace
}  // namespace sluice::entry

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer sets the name.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  sluice::entry::fuzz({reinterpret_cast<const std::byte*>(data), size});
  return 0;
}
