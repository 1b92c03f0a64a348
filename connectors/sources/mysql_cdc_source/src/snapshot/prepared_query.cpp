// SPDX-License-Identifier: Apache-2.0
#include "snapshot/prepared_query.hpp"

#include <errmsg.h>
#include <fmt/format.h>
#include <mysqld_error.h>

#include <algorithm>

#include "binlog/value_text.hpp"
#include "connectors/lib/cdc/query_settings.hpp"
#include "snapshot/table_query.hpp"

namespace sluice::mysql_cdc {
namespace {

Column type_of_field(const MYSQL_FIELD& field) {
  constexpr unsigned kBinaryCharsetNumber = 63;
  const bool is_unsigned = (field.flags & UNSIGNED_FLAG) != 0;
  const auto length = static_cast<std::uint32_t>(field.length);
  const std::uint32_t fraction = std::min(field.decimals, 6U);
  switch (field.type) {
    case MYSQL_TYPE_TINY:
      return {.type = Type::kInteger, .length = 1, .is_unsigned = is_unsigned};
    case MYSQL_TYPE_SHORT:
      return {.type = Type::kInteger, .length = 2, .is_unsigned = is_unsigned};
    case MYSQL_TYPE_INT24:
    case MYSQL_TYPE_LONG:
      return {.type = Type::kInteger, .length = 4, .is_unsigned = is_unsigned};
    case MYSQL_TYPE_LONGLONG:
      return {.type = Type::kInteger, .length = 8, .is_unsigned = is_unsigned};
    case MYSQL_TYPE_DECIMAL:
    case MYSQL_TYPE_NEWDECIMAL:
      return {.type = Type::kDecimal, .length = length - (field.decimals > 0 ? 1 : 0) - (is_unsigned ? 0 : 1), .scale = field.decimals};
    case MYSQL_TYPE_FLOAT:
      return {.type = Type::kFloat};
    case MYSQL_TYPE_DOUBLE:
      return {.type = Type::kDouble};
    case MYSQL_TYPE_BIT:
      return {.type = Type::kBit, .length = std::min(length, 64U)};
    case MYSQL_TYPE_YEAR:
      return {.type = Type::kYear};
    case MYSQL_TYPE_DATE:
      return {.type = Type::kDate};
    case MYSQL_TYPE_TIME:
      return {.type = Type::kTime, .length = fraction};
    case MYSQL_TYPE_DATETIME:
      return {.type = Type::kDateTime, .length = fraction};
    case MYSQL_TYPE_TIMESTAMP:
      return {.type = Type::kTimestamp, .length = fraction};
    case MYSQL_TYPE_JSON:
      return {.type = Type::kJson};
    default:
      return {.type = field.charsetnr == kBinaryCharsetNumber && field.type != MYSQL_TYPE_NULL ? Type::kBlob : Type::kText};
  }
}

bool is_real_column(const Column& column) {
  return column.type == Type::kFloat || column.type == Type::kDouble;
}

// A local time is ambiguous when the clocks go back, but UNIX_TIMESTAMP reads the stored instant.
std::string selected_in_utc(const Column& column) {
  std::string name = mysql::quote_name(column.name);
  if (column.type != Type::kTimestamp) return name;
  return fmt::format(
      "IF(UNIX_TIMESTAMP({0}) > 0, CONCAT(CAST(TIMESTAMP '1970-01-01 00:00:00' + INTERVAL UNIX_TIMESTAMP({0}) SECOND AS DATETIME({1}))), "
      "CONCAT({0}))",
      name, column.length);
}

}  // namespace

void PreparedQuery::prepare(std::string_view text) {
  sql_.call([&](MYSQL* handle) {
    statement_.reset(mysql_stmt_init(handle));
    if (!statement_) throw std::bad_alloc();
    check(mysql_stmt_prepare(statement_.get(), text.data(), text.size()) == 0);
  });
}

PreparedQuery::PreparedQuery(Connection& sql, std::string_view text) : sql_(sql) {
  prepare(text);
  for (const MYSQL_FIELD& field : std::span(mariadb_stmt_fetch_fields(statement_.get()), mysql_stmt_field_count(statement_.get())))
    columns_.emplace_back(type_of_field(field)).name = field.name;
}

PreparedQuery::~PreparedQuery() {
  if (is_running_) sql_.interrupt();
}

void PreparedQuery::select_in_utc(std::string_view text, std::string_view view) {
  if (std::ranges::count(columns_, Type::kTimestamp, &Column::type) == 0) return;
  const std::string zone = sql_.query("SELECT IF(@@time_zone = 'SYSTEM', @@system_time_zone, @@time_zone)").at(0).at(0);
  if (zone == "UTC" || zone == "+00:00") return;
  std::string list;
  for (const Column& column : columns_) sql::append_item(list, selected_in_utc(column));
  if (!view.empty()) return prepare(fmt::format("SELECT {} FROM {}", list, view));
  text = text.substr(0, text.find_last_not_of("; \t\r\n") + 1);
  const auto parses_with = [&](std::string_view ending) {
    try {
      prepare(fmt::format("SELECT {} FROM ({}\n{}) AS sluice_result", list, text, ending));
      return true;
    } catch (const mysql::ServerError& error) {
      if (error.number() != ER_PARSE_ERROR) throw;
      return false;
    }
  };
  const auto mentions = [&](std::string_view word) {
    return !std::ranges::search(text, word, {}, [](char c) { return static_cast<char>(c | ' '); }).empty();
  };
  // MariaDB ignores the ORDER BY of a subquery that has no limit.
  if (parses_with("LIMIT 9223372036854775807") || ((mentions("limit") || mentions("fetch")) && parses_with(""))) return;
  throw RecordError("mysql.snapshot",
                    "a query that returns a TIMESTAMP must be a SELECT with no locking clause and nothing after its semicolon",
                    {.hint = cdc::kQueryHint});
}

void PreparedQuery::check(bool succeeded) {
  if (succeeded) return;
  is_running_ = false;
  const unsigned code = mysql_stmt_errno(statement_.get());
  const std::string text = fmt::format("{} (error {})", mysql_stmt_error(statement_.get()), code);
  if (code >= CR_MIN_ERROR && code <= CR_MAX_ERROR) throw ConnectorError("mysql.connection", text);
  throw mysql::ServerError(text, code, mysql_stmt_sqlstate(statement_.get()));
}

void PreparedQuery::execute() {
  sql_.call([&](MYSQL* /*handle*/) { check(mysql_stmt_execute(statement_.get()) == 0); });
  is_running_ = true;
  if (mysql_stmt_field_count(statement_.get()) != columns_.size())
    throw ConnectorError("mysql.snapshot", "the result's columns have changed");
  // MariaDB sends an expression of type BIT, such as MAX(flags), as digits.
  for (const MYSQL_FIELD& field : std::span(mariadb_stmt_fetch_fields(statement_.get()), columns_.size()))
    values_.push_back({.has_digits = field.type != MYSQL_TYPE_BIT || (field.flags & BINARY_FLAG) != 0});
  bind_values();
}

void PreparedQuery::bind_values() {
  bindings_.assign(values_.size(), {});
  for (std::size_t i = 0; i < values_.size(); ++i) {
    const bool is_real = is_real_column(columns_[i]);
    bindings_[i].buffer_type = is_real ? MYSQL_TYPE_DOUBLE : MYSQL_TYPE_STRING;
    bindings_[i].buffer = is_real ? static_cast<void*>(&values_[i].real) : values_[i].text.data();
    bindings_[i].buffer_length = is_real ? sizeof(double) : values_[i].text.size();
    bindings_[i].length = &values_[i].length;
    bindings_[i].is_null = &values_[i].is_null;
  }
  check(mysql_stmt_bind_result(statement_.get(), bindings_.data()) == 0);
}

void PreparedQuery::append_value(std::size_t index, std::string& out) const {
  const Column& column = columns_[index];
  const Value& value = values_[index];
  if (is_real_column(column)) return append_real(value.real, column.type == Type::kFloat, out);
  const std::string_view text(value.text.data(), value.length);
  if (column.type != Type::kBit || value.has_digits) return append_selected_value(column, text, out);
  std::uint64_t bits = 0;
  for (const char byte : text) bits = (bits << 8U) | static_cast<unsigned char>(byte);
  append_bits(bits, column.length, out);
}

bool PreparedQuery::next(Row& row) {
  int status = 0;
  sql_.call([&](MYSQL* /*handle*/) { status = mysql_stmt_fetch(statement_.get()); });
  check(status != 1);
  is_running_ = status != MYSQL_NO_DATA;
  if (!is_running_) return false;
  row.clear();
  bool has_grown = false;
  for (std::size_t i = 0; i < values_.size(); ++i) {
    Value& value = values_[i];
    if (value.is_null == 0 && value.length >= value.text.size()) {
      value.text.resize(value.length + 1);
      bindings_[i].buffer = value.text.data();
      bindings_[i].buffer_length = value.text.size();
      has_grown = true;
      check(mysql_stmt_fetch_column(statement_.get(), &bindings_[i], static_cast<unsigned>(i), 0) == 0);
    }
    if (value.is_null == 0) append_value(i, row.buffer());
    row.end_value(value.is_null != 0);
  }
  // Binding discards the current row.
  if (has_grown) bind_values();
  return true;
}

}  // namespace sluice::mysql_cdc
