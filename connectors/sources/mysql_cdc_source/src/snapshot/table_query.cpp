// SPDX-License-Identifier: Apache-2.0
#include "snapshot/table_query.hpp"

#include <fmt/format.h>

#include <sluice/values/bytes.hpp>

#include "binlog/value_text.hpp"

namespace sluice::mysql_cdc {
namespace {

bool is_exact_number(Type type) {
  return type == Type::kInteger || type == Type::kDecimal || type == Type::kYear;
}

// Removes the padding of ZEROFILL.
std::string_view without_zeros(std::string_view text) {
  while (text.size() > 1 && text[0] == '0' && text[1] != '.') text.remove_prefix(1);
  return text;
}

void pad_fraction(std::string& text, std::uint32_t digits) {
  if (digits == 0) return;
  if (text.find('.') == std::string::npos) text += '.';
  text.resize(std::max(text.size(), text.find('.') + 1 + digits), '0');
}

}  // namespace

void append_selected_value(const Column& column, std::string_view text, std::string& out) {
  if (column.holds_bytes()) return values::append_hex(text, out += "\\x");
  if (column.type == Type::kBit) return append_bits(parse_number(text).value_or(0), column.length, out);
  if (column.type == Type::kFloat || column.type == Type::kDouble)
    return append_real(parse_number<double>(text).value_or(0), column.type == Type::kFloat, out);
  out += is_exact_number(column.type) ? without_zeros(text) : text;
  if (column.type == Type::kTimestamp && !sql::is_zero_date(text)) out += "+00";
}

// The server prints only six digits of a FLOAT.
std::string TableQuery::all_rows() const {
  std::string list;
  for (const Column& column : layout_.columns) {
    const bool is_real = column.type == Type::kFloat || column.type == Type::kDouble;
    sql::append_item(list, fmt::format(fmt::runtime(is_real                     ? "CAST({} AS DOUBLE)"
                                                    : column.type == Type::kBit ? "CAST({} AS UNSIGNED)"
                                                                                : "{}"),
                                       quote_name(column.name)));
  }
  return fmt::format("SELECT {} FROM {}", list, table_.name.sql());
}

// The server compares a number with a string as doubles.
std::string TableQuery::comparison(const Key& key, std::size_t part, char relation) const {
  const Column& column = layout_.columns[layout_.key[part]];
  const auto value = part < key.size() ? key_text(column, key[part]) : std::nullopt;
  if (!value) throw ConnectorError("mysql.snapshot", fmt::format("a key is not valid for column {}", quote_name(column.name)));
  const std::string literal = is_exact_number(column.type) ? *value
                              : column.holds_bytes()
                                  ? fmt::format("X'{}'", value->substr(2))
                                  : sql_.literal(column.type == Type::kTimestamp ? value->substr(0, value->find('+')) : *value);
  return fmt::format("{} {} {}", quote_name(column.name), relation, literal);
}

// The server does not use an index for a comparison of rows.
std::string TableQuery::rows_after(const Key& key, std::size_t count) const {
  std::string order;
  std::string alternatives;
  std::string equal_prefix;
  for (std::size_t part = 0; part < layout_.key.size(); ++part) {
    sql::append_item(order, quote_name(layout_.columns[layout_.key[part]].name) + (table_.descending[part] ? " DESC" : ""));
    if (key.empty()) continue;
    sql::append_item(alternatives, equal_prefix + comparison(key, part, table_.descending[part] ? '<' : '>'), " OR ");
    equal_prefix += comparison(key, part, '=') + " AND ";
  }
  return fmt::format("{} FORCE INDEX ({}) WHERE {} ORDER BY {} LIMIT {}", all_rows(), quote_name(table_.key_index),
                     key.empty() ? "TRUE" : alternatives, order, count);
}

// The key is unique, so `count` consecutive integers have at most `count` rows. The last statement crosses any gap.
mysql::Statements TableQuery::chunks_after(Key key, std::size_t chunks, std::size_t count, std::size_t last_count) const {
  const Column& column = layout_.columns[layout_.key.at(0)];
  const bool is_integer = layout_.key.size() == 1 && key.size() == 1 && column.type == Type::kInteger && !table_.descending[0];
  std::optional<std::int64_t> start = is_integer ? parse_number<std::int64_t>(key[0]) : std::nullopt;
  const auto width = static_cast<std::int64_t>(count);
  mysql::Statements selects;
  for (; start && *start <= INT64_MAX - width && selects.size() + 1 < chunks; *start += width) {
    key[0] = std::to_string(*start + width);
    selects.push_back(fmt::format("{0} FORCE INDEX ({1}) WHERE {2} > {3} AND {2} <= {4} ORDER BY {2}", all_rows(),
                                  quote_name(table_.key_index), quote_name(column.name), *start, key[0]));
  }
  selects.push_back(rows_after(key, last_count));
  return selects;
}

std::string TableQuery::rows_with(std::span<const Key> keys) const {
  std::string alternatives;
  for (const Key& key : keys) {
    for (std::size_t part = 0; part < layout_.key.size(); ++part)
      sql::append_item(alternatives, comparison(key, part, '='), part == 0 ? " OR " : " AND ");
  }
  return fmt::format("{} WHERE {}", all_rows(), alternatives);
}

void TableQuery::convert(Connection::Values values, Row& row) const {
  row.clear();
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (values[i]) append_selected_value(layout_.columns[i], *values[i], row.buffer());
    row.end_value(!values[i]);
  }
}

std::optional<std::string> key_text(const Column& column, std::string text) {
  const auto only = [&](const char* characters, std::size_t from) { return text.find_first_not_of(characters, from) == std::string::npos; };
  if (column.holds_bytes())
    return text.starts_with("\\x") && text.size() % 2 == 0 && only("0123456789abcdef", 2) ? std::optional(text) : std::nullopt;
  if (column.type == Type::kDecimal) {
    if (!only("-.0123456789", 0) || !parse_number<double>(text)) return std::nullopt;
    pad_fraction(text, column.scale);
  } else if (is_exact_number(column.type)) {
    if (const auto number = parse_number<std::int64_t>(text)) return std::to_string(*number);
    if (const auto number = parse_number(text)) return std::to_string(*number);
    return std::nullopt;
  } else if (column.type >= Type::kDate && column.type <= Type::kTimestamp) {
    if (text == "-infinity") text = sql::kZeroDate;
    text.resize(text.size() - (text.ends_with('Z') ? 1 : text.ends_with("+00") ? 3 : 0));
    std::ranges::replace(text, 'T', ' ');
    if (text.empty() || !only("-.: 0123456789", 0)) return std::nullopt;
    if (column.type >= Type::kDateTime && text.size() == sql::kZeroDate.size()) text += " 00:00:00";
    pad_fraction(text, column.length);
    if (column.type == Type::kTimestamp && !sql::is_zero_date(text)) text += "+00";
  }
  return text;
}

}  // namespace sluice::mysql_cdc
