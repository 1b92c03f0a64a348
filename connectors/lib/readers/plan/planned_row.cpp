// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/plan/planned_row.hpp"

#include <algorithm>
#include <utility>

#include <sluice/json_writer.hpp>
#include <sluice/values/widening.hpp>

namespace sluice::readers {
namespace {

// The kind of the column's cells if the survey has shown that they need no conversion, else kNull.
blocks::CellKind verbatim_kind(const PlanColumn& column) {
  const TypeKind kind = column.type.kind;
  if (kind == TypeKind::kString || (column.spelling.is_iso && values::is_time_kind(kind))) return blocks::CellKind::kQuoted;
  const bool keeps_digits = values::is_number_kind(kind) && (!values::is_integer_kind(kind) || column.spelling.found == TypeKind::kInt64);
  return column.spelling.is_plain && keeps_digits && column.original.empty() ? blocks::CellKind::kBare : blocks::CellKind::kNull;
}

}  // namespace

void PlannedRow::plan(const std::vector<const PlanColumn*>& columns) {
  fields_.clear();
  names_.clear();
  std::vector<const PlanColumn*> named;
  for (std::size_t index = 0; index < columns.size(); ++index) {
    const PlanColumn* const column = columns[index];
    if (!column->name) continue;
    fields_.push_back({.index = index, .column = column, .verbatim = verbatim_kind(*column)});
    const auto found = column->original.empty() ? columns.end() : std::ranges::find(columns, column->original, &PlanColumn::source);
    if (found != columns.end()) fields_.back().original = found - columns.begin();
    names_.push_back(*column->name);
    named.push_back(column);
  }
  cell_fields_ = fields_.size();
  if (const PlanColumn* const column = values_ != nullptr ? values_->plan().file_column() : nullptr) {
    fields_.push_back({.column = column});
    fields_.back().cell = {blocks::CellKind::kQuoted, values_->label()};
    names_.push_back(*column->name);
    named.push_back(column);
  }
  description_ = describe_columns(values_ != nullptr ? values_->plan().table() : "", named);
  write_template();
}

void PlannedRow::write_template() {
  after_values_.clear();
  JsonWriter json(after_values_);
  json.begin_object();
  for (Field& field : fields_) field.before_value = std::exchange(json.raw_key(json_quoted(*field.column->name)).next_value(), {});
  json.end_object();
}

void PlannedRow::set(std::span<const CsvCell> cells) {
  std::size_t bytes = cell_fields_ < fields_.size() ? fields_.back().cell.text.size() : 0;
  for (Field& field : std::span(fields_).first(cell_fields_)) {
    const CsvCell& cell = cells[field.original && !cells[*field.original].is_null ? *field.original : field.index];
    // Filling the cell in place is measurably faster than copying one.
    if (cell.is_null) {
      field.cell = {};
    } else if (field.verbatim != blocks::CellKind::kNull && !cell.text.empty()) {
      field.cell.kind = field.verbatim;
      field.cell.text = cell.text;
    } else {
      ::new (&field.cell) blocks::Cell(values_ != nullptr ? values_->convert(*field.column, cell.text, field.scratch)
                                                          : convert_scalar(*field.column, cell.text, field.scratch));
    }
    bytes += field.cell.text.size();
  }
  bytes_ = bytes;
}

std::string_view PlannedRow::text() {
  json_.clear();
  for (const Field& field : fields_) append_json_cell(field.cell, json_.append(field.before_value));
  for (const char c : after_values_) json_ += c;
  return json_;
}

[[gnu::flatten]] void PlannedRow::add_cells(blocks::Builder& builder) const {
  for (std::size_t i = 0; const Field& field : fields_) builder.add(i++, field.cell.kind, field.cell.text);
}

}  // namespace sluice::readers
