// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/block_reader.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <utility>

namespace sluice::parquet {
namespace {

// A change event's payload has these pieces: a literal, the row, a literal, the counter and a literal.
constexpr std::size_t kEventPieces = 5;
constexpr std::size_t kIndexPiece = 3;

bool is_snapshot_event(const blocks::Template& shape) {
  constexpr std::string_view kSource = R"(,"source":{)";
  if (shape.payload.size() != kEventPieces || !shape.has_row_after(R"({"before":null,"after":)")) return false;
  const std::string& source = shape.payload[kIndexPiece - 1].text;
  const std::string& rest = shape.payload.back().text;
  const bool counts_index = shape.payload[kIndexPiece].kind == blocks::Piece::Kind::kCounter && source.starts_with(kSource) &&
                            source.find_first_of("{}", kSource.size()) == std::string::npos && source.ends_with(R"(,"index":)");
  // A second member `after`, with or without escapes, would replace the row.
  return counts_index && rest.starts_with('}') && rest.find("after") == std::string::npos && rest.find('\\') == std::string::npos;
}

}  // namespace

bool has_uniform_rows(const blocks::Template& shape) {
  if (!shape.has_constant_headers()) return false;
  if (!shape.is_plain_row()) return is_snapshot_event(shape);
  // With these columns, a row's values decide whether it is a change event.
  const auto has = [&](std::string_view name) { return std::ranges::count(shape.columns, name) > 0; };
  return !has("op") || (!has("before") && !has("after"));
}

std::optional<ColumnId> BlockReader::member(std::optional<ColumnId> parent, std::string_view name) const {
  if (!parent || (*schema_)[*parent].type != TypeKind::kStruct) return std::nullopt;
  const auto& members = (*schema_)[*parent].members;
  const auto found = members.find(name);
  return found == members.end() ? std::nullopt : std::optional(found->second);
}

bool BlockReader::start_after(const blocks::Block& block, const Model& model) {
  const blocks::Template& shape = block.shape();
  const bool has_envelope = shape.payload.size() == kEventPieces && !model.is_unwrapped;
  schema_ = &model.schema;
  columns_.clear();
  for (const std::string& name : shape.columns) {
    const auto id = member(has_envelope ? member(kRoot, "after") : kRoot, name);
    if (!id) return false;
    columns_.push_back(*id);
  }
  cursors_ = block.stored_cursors(model.index);
  shared_cells_ = 0;
  if (!model.row.misfits.empty() || !convert_cells()) return false;

  // The model's own cells follow those of the structs that enclose them. The order of a struct's members does not matter.
  const std::size_t enclosing = has_envelope ? 2 : 1;
  const std::size_t own = row_.cells.size();
  const std::span cells(model.row.cells);
  row_.cells.assign(cells.begin(), cells.begin() + enclosing);
  std::ranges::copy(cells.subspan(enclosing + own), std::back_inserter(row_.cells));
  shared_cells_ = row_.cells.size();
  index_cell_.reset();
  if (!has_envelope) return true;

  const auto id = member(member(kRoot, "source"), "index");
  if (!id || model.schema[*id].type != TypeKind::kInt64) return false;
  const blocks::Piece& counter = shape.payload[kIndexPiece];
  index_cell_ = std::ranges::find(row_.cells, *id, &Cell::column) - row_.cells.begin();
  index_step_ = counter.step;
  index_ = counter.number + (index_step_ * model.index);
  return std::cmp_less_equal(counter.number + (index_step_ * block.rows()), model.schema[*id].is_guess ? kExactInDouble : INT64_MAX);
}

bool BlockReader::convert_cells() {
  row_.cells.resize(shared_cells_);
  return converter_.append_cells(*schema_, columns_, cursors_, row_);
}

const Row* BlockReader::next() {
  if (index_cell_) {
    index_ += index_step_;
    std::memcpy(row_.cells[*index_cell_].fixed.data(), &index_, sizeof index_);
  }
  return convert_cells() ? &row_ : nullptr;
}

}  // namespace sluice::parquet
