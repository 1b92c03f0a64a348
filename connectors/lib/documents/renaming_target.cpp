// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/documents/renaming_target.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <list>

namespace sluice::documents {

using mirror::Field;

std::optional<std::string> replaced_name(NameRule rule, std::string_view name, std::string_view whole_key) {
  const bool is_original = name.starts_with(values::kOriginalPrefix);
  if (is_original) name.remove_prefix(values::kOriginalPrefix.size());
  const std::optional<std::string> replacement = rule(name, name == whole_key);
  return replacement && is_original ? values::original_column(*replacement) : replacement;
}

RecordError name_conflict(std::string code, std::string_view name, std::string_view replacement) {
  return RecordError(std::move(code), fmt::format("the field {:?} must be stored as {:?}, which is another field", name, replacement),
                     {.hint = "Rename one of them with the transform `rename_fields`."});
}

// The names of one call. The fields that it returns view it.
class RenamingTarget::Names {
 public:
  // `key` is for events that do not describe their columns.
  Names(const RenamingTarget& owner, const mirror::Table& table, std::span<const Field> key = {}) : owner_(owner), table_(table) {
    if (key.size() == 1) {
      whole_key_ = key.front().name;
    } else if (key.empty() && std::ranges::count(table.columns, true, &TableColumn::key) == 1) {
      whole_key_ = std::ranges::find(table.columns, true, &TableColumn::key)->name;
    }
  }

  [[nodiscard]] std::optional<std::string> replacement(std::string_view name) const {
    return replaced_name(owner_.rule_, name, whole_key_);
  }
  [[nodiscard]] bool replaces_any(const auto& named) const {
    return std::ranges::any_of(named, [&](const auto& each) { return replacement(each.name).has_value(); });
  }

  [[nodiscard]] mirror::Table stored_table() const {
    mirror::Table stored = table_;
    for (TableColumn& column : stored.columns) column.name = replacement(column.name).value_or(column.name);
    return stored;
  }

  [[nodiscard]] std::vector<Field> stored_fields(std::span<const Field> fields) {
    std::vector<Field> stored(fields.begin(), fields.end());
    for (Field& field : stored) {
      std::optional<std::string> name = replacement(field.name);
      if (!name) continue;
      if (std::ranges::count(fields, *name, &Field::name) > 0) throw name_conflict(owner_.record_error_, field.name, *name);
      field.name = texts_.emplace_back(*std::move(name));
    }
    return stored;
  }

  [[nodiscard]] std::string source_name(std::string_view stored) const {
    // Without columns, only the usual replacement can be undone, which appends a character.
    if (const std::string_view shorter = stored.substr(0, stored.size() - 1); table_.columns.empty() && replacement(shorter) == stored)
      return std::string(shorter);
    for (const TableColumn& column : table_.columns) {
      const std::optional<std::string> name = replacement(column.name);
      if (name == stored) return column.name;
      if (name && values::original_column(*name) == stored) return values::original_column(column.name);
    }
    return std::string(stored);
  }

  [[nodiscard]] std::string source_row(std::string_view stored) const {
    JsonDocument document;
    std::list<std::string> names;
    std::vector<Field> fields;
    for (const JsonValue field : document.parse(stored))
      fields.push_back({.name = names.emplace_back(source_name(field.key())), .value = field});
    std::string row;
    mirror::append_json_object(fields, row);
    return row;
  }

 private:
  const RenamingTarget& owner_;
  const mirror::Table& table_;
  std::string_view whole_key_;
  std::list<std::string> texts_;
};

mirror::Table RenamingTarget::stored_table(const mirror::Table& table) const {
  return Names(*this, table).stored_table();
}

void RenamingTarget::alter(const mirror::Table& table, const mirror::ColumnChange& change) {
  using Kind = mirror::ColumnChange::Kind;
  const bool is_whole_key = change.before.key && std::ranges::count(table.columns, true, &TableColumn::key) == 1;
  const Names names(*this, table);
  const auto replace = [&](std::string& name) { name = (is_whole_key ? rule_(name, true) : names.replacement(name)).value_or(name); };
  mirror::ColumnChange stored = change;
  if (change.kind != Kind::kAdd) replace(stored.before.name);
  if (change.kind != Kind::kDrop) replace(stored.after.name);
  // A column can be renamed to its own replacement.
  if (change.kind != Kind::kRename || stored.before.name != stored.after.name) wrapped().alter(names.stored_table(), stored);
}

std::vector<mirror::StoredColumn> RenamingTarget::stored_columns(const mirror::Table& table) {
  const Names names(*this, table);
  if (!names.replaces_any(table.columns)) return wrapped().stored_columns(table);
  std::vector<mirror::StoredColumn> columns = wrapped().stored_columns(names.stored_table());
  for (mirror::StoredColumn& column : columns) column.name = names.source_name(column.name);
  return columns;
}

void RenamingTarget::write(const mirror::Table& table, const mirror::RowOperation& operation) {
  Names names(*this, table, operation.key);
  if (!names.replaces_any(table.columns) && !names.replaces_any(operation.key) && !names.replaces_any(operation.values))
    return ForwardingTarget::write(table, operation);
  const std::vector<Field> key = names.stored_fields(operation.key);
  const std::vector<Field> values = names.stored_fields(operation.values);
  mirror::RowOperation stored = operation;
  stored.key = key;
  stored.values = values;
  ForwardingTarget::write(names.stored_table(), stored);
}

mirror::RowPage RenamingTarget::read(const mirror::Table& table, const mirror::RowQuery& query) {
  const bool has_key = query.matches_key && !query.matches.empty();
  Names names(*this, table, has_key ? std::span<const Field>(query.matches.front()) : std::span<const Field>());
  if (!table.columns.empty() && !names.replaces_any(table.columns)) return wrapped().read(table, query);
  std::vector<std::vector<Field>> matches;
  matches.reserve(query.matches.size());
  for (const std::vector<Field>& match : query.matches) matches.push_back(names.stored_fields(match));
  mirror::RowQuery stored = query;
  stored.matches = matches;
  mirror::RowPage page = wrapped().read(names.stored_table(), stored);
  for (mirror::StoredRow& row : page.rows) row.values = names.source_row(row.values);
  return page;
}

}  // namespace sluice::documents
