// SPDX-License-Identifier: Apache-2.0
#include "described_rows.hpp"

#include <algorithm>

#include <sluice/change/table_info.hpp>

namespace sluice::elasticsearch_sink {

void DescribedRows::begin_batch() {
  typed_.forget();
  plans_.clear();
}

bool DescribedRows::adopt(const std::string& index) {
  if (typed_.is_typed(index)) return true;
  const bool is_new = !typed_.mapping(index).exists();
  if (is_new) indexes_.create(index);
  const bool is_empty = is_new || !typed_.mapping(index)["properties"].exists() || indexes_.is_empty(index);
  // The documents may be those of another worker, which has made the index typed.
  typed_.forget();
  return is_empty || typed_.is_typed(index);
}

DescribedRows::Plan& DescribedRows::plan_for(const std::string& index, const TableSchema& table) {
  Plan& plan = plans_[index];
  if (plan.described == table.columns) return plan;
  plan = {};
  const bool has_types =
      std::ranges::any_of(table.columns, [](const TableColumn& column) { return column.type.kind != TypeKind::kUnknown; });
  if (has_types && adopt(index)) {
    typed_.extend(index, table.columns);
    for (const mirror::StoredColumn& column : typed_.stored_columns(index, table.columns)) plan.columns.emplace(column.name, column);
  }
  plan.described = table.columns;
  return plan;
}

bool DescribedRows::append(const std::string& index, const TableSchema& table, JsonValue row, bool is_partial, std::string& out) {
  Plan& plan = plan_for(index, table);
  if (plan.columns.empty()) return false;
  const auto member = [&](std::string_view name) -> std::string& {
    if (out.back() != '{') out += ',';
    append_json_string(name, out);
    return out += ':';
  };
  std::map<std::string, std::string> originals;  // as JSON; empty for null
  out += '{';
  for (const JsonValue field : row) {
    const auto found = plan.columns.find(field.key());
    if (field.key().starts_with(values::kOriginalPrefix)) {
      // The source's own original wins.
      if (std::string& original = originals[std::string(field.key())]; !field.is_null()) field.append_json(original.erase());
    } else if (found == plan.columns.end()) {
      field.append_json(member(field.key()));
    } else {
      mirror::StoredColumn& column = found->second;
      const values::Fit fit = decoder_.decode(field, column.storage, table.has_database_text, value_);
      values::append_json(value_, values::JsonStyle::kNative, member(field.key()));
      if (is_partial && column.has_originals) originals.try_emplace(values::original_column(column.name));
      if (fit == values::Fit::kExact) continue;
      const TableColumn kept{.name = values::original_column(column.name)};
      if (!column.has_originals) typed_.extend(index, {&kept, 1});
      column.has_originals = true;
      misfits_.add(index, column.name, fit);
      std::string text;
      values::append_original(field, text);
      if (std::string& original = originals[kept.name]; original.empty()) original = cdc::json_quote(text);
    }
  }
  for (const auto& [name, json] : originals) {
    if (is_partial || !json.empty()) member(name) += json.empty() ? "null" : json;
  }
  out += '}';
  return true;
}

}  // namespace sluice::elasticsearch_sink
