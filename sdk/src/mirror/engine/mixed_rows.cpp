// SPDX-License-Identifier: Apache-2.0
#include "mixed_rows.hpp"

#include <sluice/blocks/mixed.hpp>

namespace sluice::mirror {

bool MixedRows::has_tracked_events(const blocks::Block& block) {
  return std::ranges::all_of(block.parts(), [](const blocks::Block& part) {
    const std::vector<blocks::HeaderPattern>& headers = part.shape().headers;
    const auto find = [&](std::string_view name) { return std::ranges::find(headers, name, &blocks::HeaderPattern::name); };
    const auto is_fixed = [&](std::string_view name) {
      const auto header = find(name);
      return header != headers.end() && header->value.size() == 1 && !header->value[0].text.empty();
    };
    if (find(cdc::kPartHeader) != headers.end()) return false;
    if (find(cdc::kTableHeader) == headers.end()) return part.has_tombstones() && find(cdc::kMarkerHeader) != headers.end();
    return is_fixed(cdc::kTableHeader) && is_fixed(cdc::kColumnsHeader);
  });
}

MixedRows::MixedRows(const BlockRows& rows, const Record& first, const Context& context)
    : rows_(rows), context_(context), parts_(rows.block.parts().size()) {
  const std::vector<std::uint32_t> first_rows = blocks::part_rows_before(rows.block, rows.first);
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    const blocks::Block& block = rows.block.parts()[i];
    const blocks::Template& shape = block.shape();
    Part& part = parts_[i];
    part.shape = &shape;
    part.next_row = first_rows[i];
    part.cursors = block.cursors(part.next_row);
    part.is_probed = block.has_tombstones();
    part.header_values.reserve(shape.headers.size());
    for (const blocks::HeaderPattern& header : shape.headers) {
      std::string& value = part.header_values.emplace_back();
      if (blocks::is_constant(header.value)) blocks::append_pattern(header.value, shape, {}, 0, value);
      part.headers.push_back({abi_text(header.name), abi_bytes(value)});
    }
    part.record = first.abi();
    part.record.flags = block.has_tombstones() ? 0 : SLUICE_RECORD_HAS_PAYLOAD;
    if (shape.key) part.record.flags |= SLUICE_RECORD_HAS_KEY;
    part.record.key = part.record.payload = {};
    part.record.format = shape.format;
    part.record.headers = part.headers.data();
    part.record.header_count = static_cast<std::uint32_t>(part.headers.size());
  }
}

Record MixedRows::headers_at(std::uint64_t offset) const {
  return Record(parts_[rows_.block.part_of(rows_.first + static_cast<std::uint32_t>(offset - rows_.offset))].record);
}

void MixedRows::next() {
  const std::uint32_t row = rows_.first + rows_read_;
  part_ = &parts_[rows_.block.part_of(row)];
  cells_.resize(part_->cursors.size());
  for (std::size_t i = 0; i < cells_.size(); ++i) cells_[i] = part_->cursors[i].next();
  record_ = part_->record;
  record_.id_low += rows_read_;
  record_.offset += rows_read_;
  record_.origin_timestamp_us = rows_.block.origin_timestamp_us(row);
  ++part_->next_row;
  ++rows_read_;
}

RowChange* MixedRows::change() {
  if (!std::exchange(part_->is_probed, true)) {
    part_->model = std::make_unique<ChangeModel>(context_);
    if (!part_->model->learn(*part_->shape, part_->record)) part_->model.reset();
  }
  return part_->model ? part_->model->read(cells_, record_.offset) : nullptr;
}

Record MixedRows::record() {
  const blocks::Template& shape = *part_->shape;
  const auto expand = [&](const blocks::Pattern& pattern, std::string& text) {
    text.clear();
    blocks::append_pattern(pattern, shape, cells_, part_->next_row - 1, text);
    return abi_bytes(text);
  };
  if (shape.key) record_.key = expand(*shape.key, key_);
  record_.payload = expand(shape.payload, payload_);
  for (std::size_t i = 0; i < shape.headers.size(); ++i) {
    if (!blocks::is_constant(shape.headers[i].value)) part_->headers[i].value = expand(shape.headers[i].value, part_->header_values[i]);
  }
  return Record(record_);
}

}  // namespace sluice::mirror
