// SPDX-License-Identifier: Apache-2.0
#include "block_writer.hpp"

#include <algorithm>

#include <sluice/blocks/typed.hpp>

namespace sluice::postgres {

BlockWriter::BlockWriter(ChangeWriter& changes, const SinkConfig& config, const rows::Description& description, const Options& options)
    : changes_(changes), config_(config), description_(description), options_(options) {
  options_.change.in_block = true;
}

void BlockWriter::print_if_typed(std::size_t column) {
  blocks::Cell& cell = cells_[column];
  if (cell.kind == blocks::CellKind::kTyped) cell = blocks::text_cell(cursors_[column].encoding(), cell.text, printed_[column]);
}

inline bool BlockWriter::passes(std::size_t column) {
  encoded_[column].encoding = blocks::Encoding::kText;
  if (cells_[column].kind == blocks::CellKind::kTyped) {
    if (rules_[column].passes_typed(cursors_[column].encoding(), cells_[column].text)) return true;
    print_if_typed(column);
  }
  if (rules_[column].takes_uuid_bytes) cells_[column].text = uuid_text(cells_[column].text);
  return rules_[column].passes(cells_[column], encoded_[column]);
}

bool BlockWriter::write(const RowChange& first, const BlockRows& rows) {
  first_ = first;
  write_change(first_);
  const blocks::Template& shape = rows.block.shape();
  const auto has_name = [](const Field& field, const std::string& name) { return field.value.key() == name; };
  const auto may_widen = [&](const auto& entry) { return options_.widens_for_values && entry.second.chosen; };
  if (changes_.current_->statement.copy_sql().empty() || !std::ranges::equal(first.values, shape.columns, has_name) ||
      std::ranges::any_of(changes_.current_->table->columns(), may_widen)) {
    return false;
  }
  plan(rows.block);
  cursors_ = rows.block.stored_cursors(rows.first + 1);
  cells_.resize(cursors_.size());
  printed_.resize(cursors_.size());
  encoded_.resize(cursors_.size());
  for (std::uint32_t row = 1; row < rows.count; ++row) {
    // Two loops, because reading a cell right after storing it stalls the processor.
    for (std::size_t i = 0; i < cells_.size(); ++i) cells_[i] = cursors_[i].next();
    bool is_ready = true;
    for (std::size_t i = 0; is_ready && i < cells_.size(); ++i) is_ready = passes(i);
    if (!is_ready) {
      write_converted(first, shape);
      plan(rows.block);
      continue;
    }
    const Statement& statement = changes_.current_->statement;
    for (std::size_t i = 0; i < row_.size(); ++i) {
      // Further fields are for the originals of values that do not fit.
      const std::size_t field = statement.parameters()[i].field;
      const bool is_null = field >= cells_.size() || cells_[field].kind == blocks::CellKind::kNull;
      row_[i].kind = is_null ? Cell::Kind::kNull : Cell::Kind::kText;
      if (is_null) continue;
      if (cells_[field].kind == blocks::CellKind::kTyped) row_[i].kind = Cell::Kind::kTyped;
      row_[i].text = cells_[field].text;
      row_[i].encoding = cursors_[field].encoding();
      if (encoded_[field].encoding == blocks::Encoding::kText) continue;
      row_[i].kind = Cell::Kind::kTyped;
      row_[i].text = std::string_view(encoded_[field].field).substr(sizeof(std::uint32_t));
      row_[i].encoding = encoded_[field].encoding;
    }
    changes_.writer_.write(statement, row_, /*may_copy=*/true, /*needs_row=*/false);
  }
  return true;
}

void BlockWriter::plan(const blocks::Block& block) {
  const Statement& statement = changes_.current_->statement;
  if (planned_sql_ == statement.sql()) return;
  planned_sql_ = statement.sql();
  row_.resize(statement.parameters().size());
  rules_.assign(block.stored_columns().size(), {});
  for (const Statement::Parameter& parameter : statement.parameters()) {
    if (parameter.field >= rules_.size()) continue;
    const std::string_view text = block.stored_columns()[parameter.field].text;
    CellRule& rule = rules_[parameter.field];
    rule.is_sent = true;
    rule.kind = parameter.kind;
    rule.quotes_strings = parameter.kind == TypeKind::kJson && !statement.fields_are_text();
    rule.takes_uuid_bytes = parameter.is_uuid && statement.fields_are_text();
    rule.may_have_nul = CellRule::has_nul(text);
    const Column& column = *changes_.current_->table->column(parameter.column);
    const bool is_database_bytes = column.storage.kind == TypeKind::kBinary && statement.fields_are_text();
    if (config_.mode != Mode::kCdc && config_.fits_values() && column.chosen && !is_database_bytes) rule.storage = column.storage;
    const rows::Column* const source = description_.find_declared(change_->values[parameter.field].name);
    rule.is_converted = rule.storage && source != nullptr && (source->type.kind == TypeKind::kString || source->type.notation);
    if (changes_.current_->table->has_text_column(column.name) && changes_.bytes_.is_binary(description_, change_->values[parameter.field]))
      rule.is_converted = true;
    rule.has_database_text = statement.fields_are_text();
    if (options_.change.checks_values && changes_.fitter_.forbids_rounding(column, description_)) rule.checked = column;
  }
}

void BlockWriter::write_converted(const RowChange& first, const blocks::Template& shape) {
  for (std::size_t i = 0; i < cells_.size(); ++i) print_if_typed(i);
  write_change(converted_.of_row(first, shape, cells_));
}

void BlockWriter::write_change(RowChange& change) {
  changes_.write(change, description_, options_.change);
  change_ = &change;
}

}  // namespace sluice::postgres
