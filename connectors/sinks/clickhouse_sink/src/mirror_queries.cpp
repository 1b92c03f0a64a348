// SPDX-License-Identifier: Apache-2.0
#include "mirror_queries.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include <sluice/json_writer.hpp>
#include <sluice/values/addresses.hpp>

#include "bytes_text.hpp"

namespace sluice::clickhouse_sink {
namespace {

template <typename Format>
std::string join_columns(ColumnNames columns, const Format& format, std::string_view separator = ", ") {
  std::string list;
  for (const std::string& column : columns) list.append(list.empty() ? "" : separator).append(format(column));
  return list;
}

// A subquery with the objects' values, which the server parses as it does in an INSERT.
std::string parsed_rows(const MirrorTable& table, ColumnNames columns, std::string_view objects) {
  const auto definition = [&](const std::string& name) {
    return fmt::format("{} {}", quote_identifier(name), table.columns.at(name).type);
  };
  const auto value = [&](const std::string& name) { return fmt::format("{} AS {}", text_to_bytes(table, name), quote_identifier(name)); };
  std::string rows = fmt::format("format(JSONEachRow, {}, {})", quote_literal(join_columns(columns, definition) + ", _sluice_row UInt32"),
                                 quote_literal(objects));
  if (table.conversion.empty()) return rows;
  return fmt::format("(SELECT {}, _sluice_row FROM {})", join_columns(columns, value), rows);
}

bool has_nullable(const MirrorTable& table, ColumnNames columns) {
  return std::ranges::any_of(columns, [&](const std::string& name) { return is_nullable(table.columns.at(name).type); });
}

void append_stored_value(const Type& type, JsonValue value, JsonWriter& json) {
  if (type.kind == TypeKind::kList && value.kind() == JsonKind::kArray) {
    json.begin_array();
    for (const JsonValue item : value) append_stored_value(type.children[0], item, json);
    json.end_array();
  } else if ((type.kind == TypeKind::kFloat || type.kind == TypeKind::kDouble) && value.kind() == JsonKind::kString) {
    const std::string_view infinity = value.text().starts_with('-') ? "-Infinity" : "Infinity";
    json.string(value.text().ends_with("nan") ? "NaN" : infinity);
  } else if (values::address_bits(type) == values::kIpv6Bits && value.kind() == JsonKind::kString) {
    json.string(values::respell_address(value.text()));
  } else {
    json.value(value);
  }
}

}  // namespace

std::string quoted_columns(ColumnNames columns) {
  return join_columns(columns, quote_identifier);
}

std::string selected_columns(const MirrorTable& table, ColumnNames columns) {
  return join_columns(columns, [&](const std::string& name) { return bytes_to_text(table, name); });
}

std::string numbered_object(std::string_view object, std::size_t number) {
  std::string out;
  JsonWriter(out).begin_object().raw_members(object).key("_sluice_row").number(number).end_object();
  return out;
}

std::string_view key_settings(const MirrorTable& table) {
  return has_nullable(table, table.key) ? " SETTINGS transform_null_in = 1" : "";
}

std::string key_condition(const MirrorTable& table, ColumnNames key, std::string_view objects) {
  return fmt::format("({0}) IN (SELECT {0} FROM {1})", quoted_columns(key), parsed_rows(table, key, objects));
}

// A comparison of tuples would not use the index. Nulls sort last.
std::string after_key_condition(const MirrorTable& table, std::string_view cursor) {
  JsonDocument document;
  const JsonValue bounds = document.parse(cursor);
  std::string condition = "0";
  for (auto column = table.key.rbegin(); column != table.key.rend(); ++column) {
    const std::string name = quote_identifier(*column);
    if (bounds[*column].is_null()) {
      condition = fmt::format("({} IS NULL AND {})", name, condition);
      continue;
    }
    const std::string bound = fmt::format("(SELECT {} FROM {})", name, parsed_rows(table, table.key, cursor));
    const std::string nulls = is_nullable(table.columns.at(*column).type) ? fmt::format(" OR {} IS NULL", name) : "";
    const std::string ties = column == table.key.rbegin() ? "" : fmt::format(" OR {} = {} AND {}", name, bound, condition);
    condition = fmt::format("({} > {}{}{})", name, bound, nulls, ties);
  }
  return condition;
}

// As text, NaN also equals NaN.
std::string values_condition(const MirrorTable& table, ColumnNames columns, std::string_view objects) {
  return fmt::format("toString(tuple({0})) IN (SELECT toString(tuple({0})) FROM {1})", quoted_columns(columns),
                     parsed_rows(table, columns, objects));
}

std::string lookup_query(const MirrorTable& table, std::string_view qualified_name, ColumnNames key, ColumnNames columns,
                         std::string_view objects) {
  const auto equality = [](const std::string& name) {
    return fmt::format("isNotDistinctFrom(stored.{0}, wanted.{0})", quote_identifier(name));
  };
  const std::string join =
      has_nullable(table, key) ? "ON " + join_columns(key, equality, " AND ") : fmt::format("USING ({})", quoted_columns(key));
  return fmt::format(
      "SELECT {0}{1}_sluice_row FROM (SELECT {2}{1}{3}, {4} FROM {5} FINAL WHERE {6} AND {7} = 0) AS stored "
      "INNER JOIN {8} AS wanted {9} ORDER BY {4}{10}",
      selected_columns(table, columns), columns.empty() ? "" : ", ", quoted_columns(columns), quoted_columns(key), kVersionColumn,
      qualified_name, key_condition(table, key, objects), kDeletedColumn, parsed_rows(table, key, objects), join, key_settings(table));
}

void append_stored_member(const MirrorTable& table, const std::string& column, JsonValue value, JsonWriter& json) {
  append_stored_value(table.columns.at(column).stored, value, json.key(column));
}

}  // namespace sluice::clickhouse_sink
