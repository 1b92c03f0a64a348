// SPDX-License-Identifier: Apache-2.0
#include <vector>

#include <sluice/abi/blocks.h>
#include <sluice/blocks/mixed.hpp>
#include <sluice/source.hpp>

#include "thunk.hpp"

namespace sluice {

bool SourceWriter::takes_blocks() const {
  const auto* const table = detail::host_extension<sluice_host_blocks>(host_, SLUICE_EXTENSION_BLOCKS);
  return table != nullptr && table->takes_blocks(table->host_data) != 0;
}

std::uint32_t SourceWriter::append_block(const SourceBlock& block, Route route) {
  if (block.first_row == 0 && takes_blocks()) {
    begin_split();
    if (block.topic != topic_) select_topic(block.topic);
    const auto& table = *detail::host_extension<sluice_host_blocks>(host_, SLUICE_EXTENSION_BLOCKS);
    const std::int32_t result = table.append_block(table.host_data, abi_bytes(block.bytes), route.output, route.partition);
    if (result == SLUICE_APPEND_FULL) return 0;
    if (result == SLUICE_APPEND_OK) {
      const std::uint32_t rows = blocks::row_count(block.bytes);
      handed_out_ += rows;
      return rows;
    }
  }
  blocks::ParseError error{};
  const auto parsed = blocks::Block::parse(block.bytes, &error);
  if (!parsed || block.first_row > parsed->rows()) throw FatalError("source.invalid_record", std::string(to_string(error)));
  blocks::RecordExpander expander(*parsed, block.first_row);
  std::vector<Header> headers;
  std::uint32_t row = block.first_row;
  for (; row < parsed->rows(); ++row) {
    expander.next();
    const blocks::Template& shape = expander.shape();
    headers.clear();
    for (std::size_t i = 0; i < shape.headers.size(); ++i) headers.emplace_back(shape.headers[i].name, expander.header_value(i));
    const SourceRecord record{.key = expander.key(),
                              .payload = expander.payload(),
                              .headers = headers,
                              .origin_timestamp_us = expander.origin_timestamp_us(),
                              .format = static_cast<Format>(shape.format),
                              .topic = block.topic};
    if (append(record, route) == AppendResult::kFull) break;
  }
  return row - block.first_row;
}

}  // namespace sluice
