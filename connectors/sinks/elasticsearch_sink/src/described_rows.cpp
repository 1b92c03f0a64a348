// SPDX-License-Identifier: Apache-2.0
#include "described_rows.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/change/table_info.hpp>
#include <sluice/values/spelling.hpp>

#include "field_types.hpp"
#include "json_members.hpp"

namespace sluice::elasticsearch_sink {
namespace {

bool has_outdated_part(JsonValue field, const Type& type) {
  const Type& item = item_type(type);
  for (std::size_t i = 0; i < item.names.size(); ++i) {
    if (has_outdated_part(find_field(field, item.names[i]), item.children.at(i))) return true;
  }
  return is_outdated_field(field, type);
}

}  // namespace

void DescribedRows::begin_batch() {
  typed_.forget();
  plans_.clear();
}

bool DescribedRows::adopt(const std::string& index) {
  constexpr const char* kUnmappedCode = "elasticsearch.unmapped";
  if (typed_.is_hidden(index) && !indexes_.has_documents(index).has_value()) {
    hidden_.insert(index);
    context_.set_condition({.code = kUnmappedCode,
                            .subject = index,
                            .text = "the user may not read the index " + index + ", so new fields do not get their columns' types",
                            .hint = "Let the user read the index and change its mapping, or set native_types = false."});
    return false;
  }
  if (hidden_.erase(index) > 0) context_.clear_condition(kUnmappedCode, index);
  if (typed_.is_hidden(index)) return indexes_.is_empty(index);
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

values::Fit DescribedRows::append_value(const std::string& index, const std::string& column, std::string& out) {
  const bool has_members = value_.kind >= TypeKind::kList && typed_.has_json(index);
  std::string whole;
  values::append_json(value_, values::JsonStyle::kNative, has_members ? whole : out);
  return has_members ? fit_members(typed_, index, column, json_.parse(whole), out) : values::Fit::kExact;
}

// Even rounding is a warning if the column has outgrown its field, because 9.5 in a `long` gives wrong answers.
void DescribedRows::report(const std::string& index, const TableColumn& column, values::Fit fit) {
  if (!has_outdated_part(find_field(typed_.mapping(index), column.name), column.type)) return misfits_.add(index, column.name, fit);
  constexpr const char* kCode = "value.replaced";
  const std::string subject = index + '.' + column.name;
  if (context_.lasting_condition(kCode, subject).is_open()) return;
  context_.raise_condition(
      {.code = kCode,
       .subject = subject,
       .text = fmt::format("column {} is now {}, but its field cannot change its type, so some values are rounded or null", subject,
                           format_type(column.type)),
       .hint =
           fmt::format("Create an index that maps the field to the new type, and write the rows to it again. Until then, those rows have "
                       "the source's value in {}.",
                       values::original_column(column.name))});
  context_.sync_conditions();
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
      values::Fit decoded = decoder_.decode(field, column.storage, table.has_database_text, value_);
      if (values::loses_text(field, value_.kind) && table.find(column.name)->type.kind == TypeKind::kString)
        decoded = std::max(decoded, values::Fit::kRounded);
      const values::Fit fit = std::max(decoded, append_value(index, column.name, member(field.key())));
      if (is_partial && column.has_originals) originals.try_emplace(values::original_column(column.name));
      if (fit == values::Fit::kExact) continue;
      const TableColumn kept{.name = values::original_column(column.name)};
      if (!column.has_originals) typed_.extend(index, {&kept, 1});
      column.has_originals = true;
      report(index, *table.find(column.name), fit);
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
