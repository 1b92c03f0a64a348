// SPDX-License-Identifier: Apache-2.0
#include "block_calls.hpp"

#include <sluice/blocks/expander.hpp>
#include <sluice/utf8.hpp>

#include "block_columns.hpp"

namespace sluice::mirror {
namespace {

BlockRows parse_block_rows(JsonValue range, std::string_view bytes) {
  auto block = blocks::Block::parse(bytes);
  const auto first = static_cast<std::uint32_t>(unsigned_value(range["first"]));
  const auto count = static_cast<std::uint32_t>(unsigned_value(range["count"]));
  if (!block || block->is_mixed() || count == 0 || std::uint64_t{first} + count > block->rows())
    throw FatalError("host.contract", "the host passed an invalid row block");
  return {*std::move(block), first, count, unsigned_value(range["offset"])};
}

}  // namespace

std::string describe_block(Channel& channel, JsonValue range, std::string_view block) {
  const BlockRows rows = parse_block_rows(range, block);
  const blocks::Template& shape = rows.block.shape();
  blocks::Expander first(rows.block, rows.first);
  first.next();
  std::string data;
  std::string parts;
  append_data_part(first.key().value_or(""), data, parts);
  append_data_part(first.payload(), data, parts);
  for (std::size_t i = 0; i < shape.headers.size(); ++i) {
    append_data_part(shape.headers[i].name, data, parts);
    append_data_part(first.header_value(i), data, parts);
  }
  channel.call("block", {}, data);
  std::string names;
  for (const std::string& name : shape.columns) append_json_string(name, names += names.empty() ? "" : ",");
  return Members()
      .json("columns", '[' + names + ']')
      .flag("is_plain_row", shape.is_plain_row() && shape.has_constant_headers() && is_utf8(names))
      .flag("has_key", shape.key.has_value())
      .number("format", shape.format)
      .number("origin_timestamp_us", shape.origin_timestamp_us)
      .json("parts", '[' + parts + ']')
      .object();
}

std::string send_block_columns(Channel& channel, JsonValue range, std::string_view block, ColumnDecoder* decoder) {
  const BlockRows rows = parse_block_rows(range, block);
  BlockColumns columns(rows);
  const auto add = [&](std::size_t index) {
    if (decoder == nullptr) return columns.add_texts(index);
    const ColumnDecoder::Column* const column = decoder->find(rows.block.shape().columns[index]);
    return column == nullptr ? columns.has_only_nulls(index) : columns.add_values(index, *column, *decoder);
  };
  for (std::size_t i = 0; i < rows.block.columns().size(); ++i) {
    if (!add(i)) return "null";
  }
  channel.call("block", {}, columns.data());
  return columns.list();
}

}  // namespace sluice::mirror
