// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <array>
#include <charconv>
#include <cmath>
#include <ctime>

#include <sluice/time/time_parser.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/binary_values.hpp"
#include "connectors/lib/sql/text.hpp"
#include "json_literal.hpp"
#include "value.hpp"

namespace sluice::mysql_sink {
namespace {

bool is_finite_number(std::string_view text) {
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() && std::isfinite(value);
}

// The server does not read the zone of an RFC 3339 time. Any other text is returned unchanged.
std::string to_utc(std::string text) {
  const auto parsed = parse_rfc3339_time(text);
  if (!parsed) return text;
  const std::string fraction = text.substr(19, text.find_first_not_of(".0123456789", 19) - 19);
  const std::time_t seconds = parsed->seconds;
  std::tm time{};
  ::gmtime_r(&seconds, &time);
  return fmt::format("{:04}-{:02}-{:02} {:02}:{:02}:{:02}{}", time.tm_year + 1900, time.tm_mon + 1, time.tm_mday, time.tm_hour, time.tm_min,
                     time.tm_sec, fraction);
}

// Numbers are unquoted, because the server compares a string with a number as doubles, and reads 'abc' as 0.
void append_number(const Field& cell, std::string_view text, std::string& sql) {
  if (const auto flag = cell.value.as_bool()) {
    sql += *flag ? '1' : '0';
  } else if (cell.column->base_type == "bit" && cell.value.kind() == JsonKind::kString && text.find_first_not_of("01") == text.npos) {
    sql.append("b'").append(text).push_back('\'');
  } else if (is_finite_number(text)) {
    sql += text;
  } else {
    reject_record(fmt::format("the value for column {} is not a finite number", cell.column->quoted));
  }
}

void append_binary(bool from_postgres, std::string_view text, std::string& sql) {
  sql += "X'";
  if (from_postgres && sql::is_bytea_text(text)) {
    sql += text.substr(2);
  } else {
    values::append_hex(text, sql);
  }
  sql += '\'';
}

}  // namespace

void append_value(const Connection& connection, bool has_database_text, const Field& cell, std::string& sql) {
  const JsonKind json = cell.value.kind();
  const TypeKind kind = cell.column->kind;
  std::string_view text = json == JsonKind::kMissing ? cell.bytes : cell.value.text();
  std::string nested;
  if (json == JsonKind::kArray || json == JsonKind::kObject) {
    cell.value.append_json(nested);
    text = nested;
  }
  if (json == JsonKind::kNull) {
    sql += "NULL";
  } else if (values::is_number_kind(kind) || cell.column->base_type == "bit") {
    append_number(cell, text, sql);
  } else if (text == "0" && cell.column->base_type == "year") {
    sql += text;  // '0' means 2000
  } else if (kind == TypeKind::kBinary) {
    append_binary(has_database_text && !cell.is_payload, text, sql);
  } else if (json == JsonKind::kMissing && !is_utf8(text)) {
    reject_record(fmt::format("the value for column {} is not UTF-8; use a BLOB column for binary data", cell.column->quoted));
  } else if (kind == TypeKind::kJson) {
    append_json_literal(connection, cell.column->quoted, text, sql);
  } else if (kind == TypeKind::kDate && text.find('T') == sql::kZeroDate.size() && sql::has_character(text, ':')) {
    connection.append_literal(text.substr(0, sql::kZeroDate.size()), sql);  // the server does not read a zone
  } else if (kind != TypeKind::kTimestamp) {
    connection.append_literal(text, sql);
  } else if (json == JsonKind::kNumber) {
    reject_record(fmt::format("the value for column {} is a number, not a time such as 2026-03-01T12:00:00Z", cell.column->quoted));
  } else {
    connection.append_literal(to_utc(std::string(text)), sql);
  }
}

}  // namespace sluice::mysql_sink
