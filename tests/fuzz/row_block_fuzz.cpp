// SPDX-License-Identifier: Apache-2.0
// Parses the input as a row block. An accepted block must expand within the size that the parser computed, also from inside.
#include <sluice/blocks/builder.hpp>
#include <sluice/blocks/typed.hpp>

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
  bool is_exact = true;
  for (const blocks::Block& part : block->parts()) {
    for (const blocks::Column& column : part.stored_columns()) is_exact = is_exact && column.typed_cells == 0;
    for (const blocks::Column& column : part.columns()) SLUICE_ASSERT(column.typed_cells == 0);
  }
  SLUICE_ASSERT(size <= block->expanded_bytes() && (size == block->expanded_bytes() || !is_exact) && size <= blocks::kExpandedBytesMax);
  const std::uint32_t middle = block->rows() / 2;
  blocks::RecordExpander expander(*block, middle);
  expander.next();
  const RecordView record = (*batch.from(Offset(middle))).record;
  SLUICE_ASSERT(record.payload ? expander.payload() == as_text(*record.payload) : !expander.payload());
  SLUICE_ASSERT(expander.origin_timestamp_us() == record.origin_timestamp.value());
}

// The input is an encoding and the bytes of one cell.
void fuzz_typed_cell(std::string_view input) {
  if (input.empty() || static_cast<blocks::Encoding>(input[0]) > blocks::Encoding::kBytes) return;
  const auto encoding = static_cast<blocks::Encoding>(input[0]);
  blocks::Builder builder;
  builder.reset({.columns = {""}, .payload = {blocks::Piece::cell(0)}});
  builder.add_typed(0, encoding, input.substr(1));
  builder.end_row();
  std::string bytes;
  builder.finish(bytes);
  SLUICE_ASSERT(blocks::Block::parse(bytes).has_value() == blocks::is_typed_cell(encoding, input.substr(1)));
  fuzz(as_bytes(bytes));
}

}  // namespace
}  // namespace sluice::entry

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer sets the name.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  sluice::entry::fuzz({reinterpret_cast<const std::byte*>(data), size});
  sluice::entry::fuzz_typed_cell({reinterpret_cast<const char*>(data), size});
  return 0;
}
