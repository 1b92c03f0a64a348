// SPDX-License-Identifier: Apache-2.0
#include "described_rows.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/change/declared_type.hpp>
#include <sluice/values/notation.hpp>
#include <sluice/values/spelling.hpp>

#include "field_names.hpp"
#include "field_types.hpp"
#include "inferred_types.hpp"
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

const TableSchema& DescribedRows::copy_mappings(const std::string& index, const TableSchema& table, std::string_view mappings) {
  Plan& plan = plans_[index];
  if (infers_ && !plan.is_typed) plan.is_typed = adopt(index);
  if (plan.is_typed == true && infers_ && !plan.copied.contains(mappings)) {
    copy_missing_mappings(typed_, context_, index, table, mappings, copied_types_);
    plan.copied.emplace(mappings);
  }
  rest_ = table;
  std::erase_if(rest_.columns, [](const TableColumn& column) { return column.type.kind == TypeKind::kOther; });
  return rest_;
}

bool DescribedRows::adopt(const std::string& index) {
  constexpr const char* kUnmappedCode = "elasticsearch.unmapped";
  if (typed_.is_hidden(index) && !indexes_.has_documents(index).has_value()) {
    hidden_.insert(index);
    context_.set_condition(
        {.code = kUnmappedCode,
         .subject = index,
         .text = "the user may not read the index " + index + ", so new fields do not get their columns' types",
         .hint = "Let the user read the index and change its mapping, or set native_types = false and infer_types = false."});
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

void DescribedRows::plan_described(const std::string& index, const TableSchema& table, JsonValue row, Plan& plan) {
  std::vector<TableColumn> columns = table.columns;
  if (infers_) std::erase_if(columns, [](const TableColumn& column) { return column.type.kind == TypeKind::kUnknown; });
  std::vector<TableColumn> mapped = columns;
  for (std::size_t i = 0; infers_ && i < columns.size(); ++i) {
    // A mapping cannot change, and a file's later rows may have fractions.
    if (!columns[i].type.is_guess && (columns[i].type.kind != TypeKind::kInt64 || is_source_table(table))) continue;
    mapped[i].type = guessed_integer_type(columns[i].name, row[columns[i].name], typed_.mapping(index));
    columns[i].type = {.kind = TypeKind::kDecimal};
  }
  typed_.extend(index, mapped);
  for (const TableColumn& column : columns) plan.columns[column.name];
  for (mirror::StoredColumn& stored : typed_.stored_columns(index, columns)) {
    const Type& type = std::ranges::find(columns, stored.name, &TableColumn::name)->type;
    stored.storage = values::with_notation(stored.storage, type);
    plan.columns[stored.name] = Column{.stored = stored, .type = type, .lists = {}};
  }
}

// The index's mapping decides how a field is stored, because another worker or an earlier batch may have seen its first value.
void DescribedRows::plan_inferred(const std::string& index, JsonValue row, Plan& plan) {
  std::vector<TableColumn> added;
  for (const JsonValue field : row) {
    const std::string_view name = field.key();
    if (plan.columns.contains(name) || name == kDocCountField || name.starts_with(values::kOriginalPrefix)) continue;
    const JsonValue mapping = typed_.mapping(index);
    Type type = inferred_field_type(field, mapping);
    if (type.kind != TypeKind::kUnknown || find_field(mapping, name).exists())
      added.push_back({.name = std::string(name), .type = std::move(type)});
  }
  if (added.empty()) return;
  typed_.extend(index, added);
  const JsonValue mapping = typed_.mapping(index);
  for (const TableColumn& each : added) {
    std::optional<Column>& column = plan.columns[each.name];
    const std::optional<values::Storage> storage = inferred_storage(find_field(mapping, each.name));
    if (!storage) continue;
    const bool has_originals = find_field(mapping, values::original_column(each.name)).exists();
    column = Column{.stored = {.name = each.name, .storage = *storage, .has_originals = has_originals},
                    .type = {},
                    .lists = values::Storage{.kind = TypeKind::kList, .nests = true, .children = {*storage}}};
  }
}

DescribedRows::Plan& DescribedRows::plan_for(const std::string& index, const TableSchema& table, JsonValue row) {
  Plan& plan = plans_[index];
  if (plan.described != table.columns) {
    plan.described.reset();
    plan.columns.clear();
    const auto has_type = [](const TableColumn& column) { return column.type.kind != TypeKind::kUnknown; };
    if (infers_ || std::ranges::any_of(table.columns, has_type)) {
      if (!plan.is_typed) plan.is_typed = adopt(index);
      if (*plan.is_typed) plan_described(index, table, row, plan);
    }
    plan.described = table.columns;
  }
  if (infers_ && plan.is_typed == true) plan_inferred(index, row, plan);
  return plan;
}

values::Fit DescribedRows::append_value(const std::string& index, const Column& column, JsonValue field, const TableSchema& table,
                                        std::string& out) {
  const bool is_inferred = column.lists.has_value();
  if (is_inferred && is_indexed_as_written(field, column.stored.storage.kind)) {
    field.append_json(out);
    return values::Fit::kExact;
  }
  const values::Storage& storage = is_inferred && field.kind() == JsonKind::kArray ? *column.lists : column.stored.storage;
  values::Fit fit = decoder_.decode(field, storage, table.has_database_text, value_);
  if ((is_inferred || column.type.kind == TypeKind::kString) && values::loses_text(field, value_.kind))
    fit = std::max(fit, values::Fit::kRounded);
  const bool has_members = value_.kind >= TypeKind::kList && typed_.has_json(index);
  std::string whole;
  values::append_json(value_, values::JsonStyle::kNative, has_members ? whole : out);
  if (!has_members) return fit;
  // A database's JSON column gets the mapping that it has in a mirror.
  const StringMembers strings = maps_nested_text_ && !is_source_table(table) ? StringMembers::kText : StringMembers::kKeyword;
  return std::max(fit, fit_members(typed_, index, column.stored.name, json_.parse(whole), strings, out));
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

bool DescribedRows::write(const std::string& index, const TableSchema& table, JsonValue row, const AddedTime& time, bool is_partial,
                          JsonWriter& json) {
  Plan& plan = plan_for(index, table, row);
  if (!time.field.empty() && plan.is_typed == true && !plan.has_added_time) {
    const TableColumn added{.name = std::string(time.field), .type = {.kind = TypeKind::kTimestampTz}};
    typed_.extend(index, {&added, 1});
    plan.has_added_time = true;
  }
  if (std::ranges::none_of(plan.columns, [](const auto& entry) { return entry.second.has_value(); })) return false;
  std::map<std::string, std::string> originals;  // as JSON; empty for null
  std::string value;
  json.begin_object();
  for (const JsonValue field : row) {
    const auto found = plan.columns.find(field.key());
    if (field.key().starts_with(values::kOriginalPrefix)) {
      // The source's own original wins.
      if (std::string& original = originals[std::string(field.key())]; !field.is_null()) field.append_json(original.erase());
    } else if (found == plan.columns.end() || !found->second) {
      json.key(field.key()).value(field);
    } else {
      mirror::StoredColumn& column = found->second->stored;
      const values::Fit fit = append_value(index, *found->second, field, table, value.erase());
      json.key(field.key()).raw(value);
      if (is_partial && column.has_originals) originals.try_emplace(values::original_column(column.name));
      if (fit == values::Fit::kExact) continue;
      const TableColumn kept{.name = values::original_column(column.name)};
      if (!column.has_originals) typed_.extend(index, {&kept, 1});
      column.has_originals = true;
      // A fraction has outgrown an inferred `long`.
      const bool is_outgrown = found->second->lists && column.storage.kind == TypeKind::kInt64 && field.kind() == JsonKind::kNumber;
      report(index, {.name = column.name, .type = is_outgrown ? Type{.kind = TypeKind::kDecimal} : found->second->type}, fit);
      std::string text;
      values::append_original(field, text);
      if (std::string& original = originals[kept.name]; original.empty()) JsonWriter(original).string(text);
    }
  }
  for (const auto& [name, original] : originals) {
    if (is_partial || !original.empty()) json.key(name).raw(original.empty() ? "null" : original);
  }
  if (!time.field.empty()) json.key(time.field).string(time.text);
  json.end_object();
  return true;
}

}  // namespace sluice::elasticsearch_sink
