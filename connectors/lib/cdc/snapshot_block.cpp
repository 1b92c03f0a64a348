// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/snapshot_block.hpp"

#include <sluice/change/table_info.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/cdc/json_pattern.hpp"
#include "connectors/lib/cdc/value_form.hpp"

namespace sluice::cdc {

void SnapshotBlock::begin(const RowJson& format, const Event& model, blocks::Pattern payload, const Limits& limits) {
  using blocks::Piece;
  // A byte can need an escape of six bytes, in both the key and the payload.
  constexpr std::uint64_t kGrowthMax = 12;
  blocks::Template shape{
      .payload = std::move(payload), .origin_timestamp_us = model.timestamp_us, .format = static_cast<std::uint16_t>(model.format)};
  JsonPattern key;
  bool has_key = false;
  key.json().begin_object();
  types_.clear();
  for (const ColumnDescription& column : format.columns()) {
    if (column.key) {
      key.json().key(column.name);
      key.hole(Piece::cell(types_.size()));
      has_key = true;
    }
    shape.columns.push_back(column.name);
    types_.push_back(column.type);
  }
  key.json().end_object();
  if (has_key) shape.key = key.finish();
  for (const auto& [name, value] : model.destination->headers) shape.headers.push_back({std::string(name), {Piece::literal(value)}});
  builder_.reset(std::move(shape));
  destination_ = model.destination;
  limits_ = limits;
  // A boolean's cell is up to four bytes longer than its text.
  row_text_bytes_max_ = std::min<std::uint64_t>(blocks::kRowTextBytesMax - 4 * types_.size(), limits.spare_record_bytes / kGrowthMax);
}

// The other half of the bytes is for the template and the last row.
bool SnapshotBlock::is_full() const {
  const std::size_t tag_bytes = 2 * types_.size() * builder_.rows();
  return builder_.is_full() || builder_.rows() >= limits_.rows || builder_.text_bytes() + tag_bytes >= limits_.bytes / 2;
}

inline bool SnapshotBlock::add_value(std::size_t column, std::string_view text) {
  blocks::CellKind kind = blocks::CellKind::kQuoted;
  switch (form_of(types_[column], text)) {
    case ValueForm::kBoolean:
      text = json_boolean(text);
      [[fallthrough]];
    case ValueForm::kNumber:
      kind = blocks::CellKind::kBare;
      break;
    case ValueForm::kTimestamp:
      timestamp_.clear();
      append_iso_timestamp(text, timestamp_);
      text = timestamp_;
      break;
    case ValueForm::kString:
      if (limits_.checks_text && !is_utf8(text)) return false;
      break;
  }
  builder_.add(column, kind, text);
  return true;
}

bool SnapshotBlock::add(const Tuple& row) {
  if (row.size() != types_.size()) return false;
  std::size_t bytes = 0;
  std::size_t column = 0;
  for (const Cell& cell : row) {
    bytes += cell.text.size();
    if (cell.kind == Cell::Kind::kNull) {
      builder_.add(column, blocks::CellKind::kNull);
    } else if (cell.kind == Cell::Kind::kTyped && bytes <= row_text_bytes_max_) {
      builder_.add_typed(column, cell.encoding, cell.text);
    } else if (cell.kind != Cell::Kind::kText || bytes > row_text_bytes_max_ || !add_value(column, cell.text)) {
      builder_.truncate(builder_.rows());
      return false;
    }
    ++column;
  }
  builder_.end_row();
  return true;
}

Event SnapshotBlock::finish() {
  Event block{.destination = destination_, .block_rows = builder_.rows()};
  builder_.finish(block.payload.emplace());
  return block;
}

}  // namespace sluice::cdc
