// SPDX-License-Identifier: Apache-2.0
#include "core/entry/row_blocks.hpp"

#include <fmt/format.h>

namespace sluice::entry {

static_assert(blocks::kRowOverheadBytes == kMessageHeaderBytes);

Result<void> check_block(const blocks::Block& block) {
  if (block.row_bytes_bound() > kRecordBytesMax)
    return fail(Errc::kRecordTooLarge, fmt::format("a row of the block can have more than {} bytes", kRecordBytesMax));
  for (const blocks::Block& part : block.parts()) {
    Headers names;
    for (const blocks::HeaderPattern& header : part.shape().headers) SLUICE_CHECK(names.add(header.name, {}));
  }
  return {};
}

void append_block(ByteVector& out, const blocks::Block& block, U128 first_id) {
  ByteWriter writer(out);
  writer.put(first_id.low);
  writer.put(first_id.high);
  writer.put(narrow<std::uint32_t>(block.bytes().size()));
  writer.put_bytes(as_bytes(block.bytes()));
}

Result<std::vector<StoredBlock>> parse_blocks(Bytes bytes, std::uint32_t rows) {
  std::vector<StoredBlock> found;
  std::uint64_t found_rows = 0;
  std::uint64_t expanded_bytes = 0;
  for (ByteReader reader(bytes); reader.remaining() > 0;) {
    const auto low = reader.get<std::uint64_t>();
    const auto high = reader.get<std::uint64_t>();
    const auto size = reader.get<std::uint32_t>();
    if (!low || !high || !size || *size > reader.remaining()) return fail(Errc::kBadShape, "a row block is truncated");
    blocks::ParseError error{};
    auto block = blocks::Block::parse(as_text(*reader.get_bytes(*size)), &error);
    if (!block)
      return fail(error == blocks::ParseError::kNewerVersion ? Errc::kNewerRelease : Errc::kBadShape, std::string(to_string(error)));
    SLUICE_CHECK(check_block(*block));
    found_rows += block->rows();
    expanded_bytes += block->expanded_bytes();
    if (expanded_bytes > blocks::kExpandedBytesMax) return fail(Errc::kBadShape, std::string(to_string(blocks::ParseError::kTooLarge)));
    found.push_back({{*low, *high}, *std::move(block)});
  }
  if (found_rows != rows) return fail(Errc::kBadShape, fmt::format("the batch declares {} rows, but its blocks have {}", rows, found_rows));
  return found;
}

Result<BlockEntry> BlockEntry::parse(const EntryView& entry, BatchView::Buffer (*allocate)(std::size_t)) {
  const EntryHeader& header = entry.header();
  BlockEntry out;
  Bytes bytes = entry.body().first(header.messages_bytes);
  if (header.codec != Codec::kNone) {
    out.inflated = allocate(header.uncompressed_bytes);
    SLUICE_CHECK(decompress(header.codec, bytes, {out.inflated.get(), header.uncompressed_bytes}));
    bytes = {out.inflated.get(), header.uncompressed_bytes};
  }
  SLUICE_TRY(out.blocks, parse_blocks(bytes, header.message_count));
  return out;
}

BlockRecords::BlockRecords(const StoredBlock& stored, std::uint32_t first_row)
    : expander_(stored.block, first_row), parts_(stored.block.parts().size()) {
  record_.id = {stored.first_id.low + first_row - 1, stored.first_id.high};
}

const RecordView& BlockRecords::next() {
  expander_.next();
  const blocks::Template& shape = expander_.shape();
  const auto bytes = [](std::optional<std::string_view> text) { return text ? std::optional(as_bytes(*text)) : std::nullopt; };
  ++record_.id.low;
  record_.key = bytes(expander_.key());
  record_.payload = bytes(expander_.payload());
  record_.origin_timestamp = TimestampUs(expander_.origin_timestamp_us());
  record_.format = shape.format;
  PartHeaders& part = parts_[expander_.part()];
  if (!part.is_final) {
    part.headers.clear();
    for (std::size_t i = 0; i < shape.headers.size(); ++i) {
      const auto added = part.headers.add(shape.headers[i].name, as_bytes(expander_.header_value(i)));
      SLUICE_ASSERT(added.has_value(), "header {} of a checked block", i);
    }
    part.is_final = shape.has_constant_headers();
  }
  record_.headers = part.headers.view();
  return record_;
}

}  // namespace sluice::entry
