// SPDX-License-Identifier: Apache-2.0
#include "statement.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

// JsonDocument bounds the depth of the recursion.
void append_array_literal(JsonValue array, std::string& out) {
  out += '{';
  for (const JsonValue item : array) {
    if (out.back() != '{') out += ',';
    if (item.kind() == JsonKind::kArray) {
      append_array_literal(item, out);
    } else if (item.is_null()) {
      out += "NULL";
    } else {
      std::string text(item.text());
      if (item.kind() == JsonKind::kObject) item.append_json(text);
      out += '"';
      for (const char c : text) {
        if (c == '"' || c == '\\') out += '\\';
        out += c;
      }
      out += '"';
    }
  }
  out += '}';
}

std::string_view bytes_as_text(std::string_view bytes, ColumnKind kind, std::string& scratch) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (kind == ColumnKind::kJson && bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
  if (kind != ColumnKind::kBinary) return bytes;
  scratch = "\\x";
  sql::append_hex(bytes, scratch);
  return scratch;
}

std::string_view field_as_text(const Field& field, ColumnKind target, bool is_text, std::string& scratch) {
  const JsonKind kind = field.value.kind();
  if (kind == JsonKind::kMissing) return bytes_as_text(field.bytes, target, scratch);
  if (kind != JsonKind::kArray && kind != JsonKind::kObject && (is_text || target != ColumnKind::kJson)) return field.value.text();
  scratch.clear();
  if (kind == JsonKind::kArray && target == ColumnKind::kArray) {
    append_array_literal(field.value, scratch);
  } else {
    field.value.append_json(scratch);
  }
  return scratch;
}

const Column* writable_column(const TargetTable& table, const Field& field) {
  const Column* const column = table.column(field.name);
  return column == nullptr || column->generated ? nullptr : column;
}

}  // namespace

Statement::Statement(const TargetTable& table, const RowChange& change, bool fields_are_text) : fields_are_text_(fields_are_text) {
  if (change.operation == ChangeOperation::kDelete) {
    sql_ = fmt::format("DELETE FROM {} WHERE {}", table.own_rows(), condition(table, change));
    needs_row_ = change.match_whole_row;
  } else if (change.operation == ChangeOperation::kUpdate) {
    const std::string set = assignments(table, change);
    sql_ = set.empty() ? fmt::format("SELECT FROM {}", table.own_rows()) : fmt::format("UPDATE {} SET {}", table.own_rows(), set);
    sql_.append(" WHERE ").append(condition(table, change));
    needs_row_ = true;
  } else {
    build_insert(table, change);
  }
}

std::string Statement::parameter(bool from_match, std::size_t field, const Column& column) {
  parameters_.push_back({.from_match = from_match, .field = field, .kind = column.kind});
  return fmt::format("${}", parameters_.size());
}

void Statement::build_insert(const TargetTable& table, const RowChange& change) {
  std::string names;
  std::string values;
  std::string updates;
  for (std::size_t i = 0; i < change.values.size(); ++i) {
    const Column* const column = writable_column(table, change.values[i]);
    if (column == nullptr) continue;
    append_item(names, column->quoted);
    append_item(values, parameter(/*from_match=*/false, i, *column));
    if (!column->identity_always) append_item(updates, fmt::format("{0} = excluded.{0}", column->quoted));
  }
  if (names.empty()) reject_record(fmt::format("the record has no field for any column of {}", table.sql_name()));
  sql_ = fmt::format("INSERT INTO {} AS target ({}) OVERRIDING SYSTEM VALUE VALUES ({})", table.sql_name(), names, values);
  if (table.supports_copy()) copy_sql_ = fmt::format("COPY {} ({}) FROM STDIN", table.sql_name(), names);
  if (change.operation != ChangeOperation::kUpsert) return;
  std::string key;
  for (const Field& field : change.match) append_item(key, quote(field.name));
  if (key.empty()) reject_record("the record's key has no fields");
  sql_ += fmt::format(" ON CONFLICT ({}) DO {}{}", key, updates.empty() ? "NOTHING" : "UPDATE SET ", updates);
}

std::string Statement::assignments(const TargetTable& table, const RowChange& change) {
  std::string list;
  for (std::size_t i = 0; i < change.values.size(); ++i) {
    const Column* const column = writable_column(table, change.values[i]);
    const bool new_key = change.changes_key && std::ranges::count(change.match, change.values[i].name, &Field::name) > 0;
    if (column == nullptr || (column->identity_always && !new_key)) continue;
    append_item(list, fmt::format("{} = {}", column->quoted, parameter(/*from_match=*/false, i, *column)));
  }
  return list;
}

std::string Statement::condition(const TargetTable& table, const RowChange& change) {
  std::string terms;
  for (std::size_t i = 0; i < change.match.size(); ++i) {
    const Column* const column = table.column(change.match[i].name);
    if (column == nullptr) continue;
    const std::string value = parameter(/*from_match=*/true, i, *column);
    // Whole rows are compared as text: json and point have no equality, and 1.0 must not match 1.00.
    append_item(terms,
                change.match_whole_row ? fmt::format("{}::text IS NOT DISTINCT FROM {}::{}::text", column->quoted, value, column->type)
                                       : fmt::format("{} = {}", column->quoted, value),
                " AND ");
  }
  if (terms.empty()) reject_record("the record has no fields that identify a row");
  if (!change.match_whole_row) return terms;
  // One event changes only one of several identical rows.
  return fmt::format("(tableoid, ctid) = (SELECT tableoid, ctid FROM {} WHERE {} LIMIT 1)", table.own_rows(), terms);
}

void Statement::bind(const RowChange& change, Tuple& row, std::vector<std::string>& scratch) const {
  row.assign(parameters_.size(), {});
  scratch.resize(std::max(scratch.size(), row.size()));
  for (std::size_t i = 0; i < row.size(); ++i) {
    const Parameter& source = parameters_[i];
    const Field& field = (source.from_match ? change.match : change.values)[source.field];
    if (field.value.is_null()) continue;
    row[i] = {.kind = Cell::Kind::kText, .text = field_as_text(field, source.kind, fields_are_text_, scratch[i])};
    if (row[i].text.find('\0') != std::string_view::npos) {
      reject_record(fmt::format("the value for column {} contains a NUL character, which PostgreSQL cannot store", quote(field.name)));
    }
  }
}

}  // namespace sluice::postgres
