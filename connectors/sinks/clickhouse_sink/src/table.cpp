// SPDX-License-Identifier: Apache-2.0
#include "table.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <utility>

namespace sluice::clickhouse_sink {
namespace {

// Exception codes that a row's content causes. The HTTP status does not tell: many of them come with a 500.
constexpr std::array kDataErrors{
    6,    // CANNOT_PARSE_TEXT
    25,   // CANNOT_PARSE_ESCAPE_SEQUENCE
    26,   // CANNOT_PARSE_QUOTED_STRING
    27,   // CANNOT_PARSE_INPUT_ASSERTION_FAILED
    38,   // CANNOT_PARSE_DATE
    41,   // CANNOT_PARSE_DATETIME
    69,   // ARGUMENT_OUT_OF_BOUND
    72,   // CANNOT_PARSE_NUMBER
    117,  // INCORRECT_DATA
    128,  // TOO_LARGE_ARRAY_SIZE
    130,  // CANNOT_READ_ARRAY_FROM_TEXT
    131,  // TOO_LARGE_STRING_SIZE
    153,  // ILLEGAL_DIVISION
    190,  // SIZES_OF_ARRAYS_DONT_MATCH
    321,  // VALUE_IS_OUT_OF_RANGE_OF_DATA_TYPE
    349,  // CANNOT_INSERT_NULL_IN_ORDINARY_COLUMN
    376,  // CANNOT_PARSE_UUID
    395,  // FUNCTION_THROW_IF_VALUE_IS_NON_ZERO
    407,  // DECIMAL_OVERFLOW
    441,  // CANNOT_PARSE_DOMAIN_VALUE_FROM_STRING
    467,  // CANNOT_PARSE_BOOL
    469,  // VIOLATED_CONSTRAINT
    563,  // CANNOT_READ_MAP_FROM_TEXT
    675,  // CANNOT_PARSE_IPV4
    676,  // CANNOT_PARSE_IPV6
    691,  // UNKNOWN_ELEMENT_OF_ENUM
};
// ATTEMPT_TO_READ_AFTER_EOF, CANNOT_READ_ALL_DATA, BAD_ARGUMENTS, LOGICAL_ERROR, TYPE_MISMATCH and CANNOT_CONVERT_TYPE have other causes
// too. They count only if the message blames a value: in the input, or in the expression of a column or view.
constexpr std::array kFieldErrors{32, 33, 36, 49, 53, 70};
constexpr std::array kValuePhrases{"the value of key", "Cannot parse", "Unknown element", "after eof: while converting"};
constexpr int kTooManyParts = 252;

// Returns 0 if the response reports no exception.
int exception_code(const HttpResult& response) {
  constexpr std::string_view kPrefix = "Code: ";
  std::string digits = response.header("X-ClickHouse-Exception-Code");
  if (digits.empty() && response.body.starts_with(kPrefix)) digits = response.body.substr(kPrefix.size(), 8);
  int code = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), code);
  return code;
}

bool is_data_error(int code, std::string_view message) {
  const auto mentions = [&](const char* phrase) { return message.find(phrase) != std::string_view::npos; };
  if (code == kTooManyParts) return mentions("partitions for single INSERT");
  if (std::ranges::count(kFieldErrors, code) > 0) return std::ranges::any_of(kValuePhrases, mentions);
  return std::ranges::count(kDataErrors, code) > 0;
}

std::string quote_identifier(std::string_view name) {
  std::string quoted = "`";
  for (const char c : name) {
    if (c == '`' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + '`';
}

[[noreturn]] void throw_server_error(const HttpResult& response) {
  throw_http_error(response, response.status == 404 ? "check url, database and table" : "");
}

}  // namespace

Table::Table(const Settings& settings, std::stop_token stop) : settings_(settings), service_(settings, std::move(stop), 8 * kMiB) {}

std::set<std::string> Table::query_names(const std::string& query) {
  // The query also carries the user's settings, so that an invalid value fails here and is not taken for a bad row.
  std::string url = settings_.endpoint("/");
  for (const auto& [name, value] : settings_.settings) append_query_parameter(url, name, value);
  const HttpResult& response = service_.send({.method = "POST", .url = url, .body = query + " FORMAT JSON"});
  if (response.status != 200) throw_server_error(response);
  std::set<std::string> names;
  try {
    JsonDocument document;
    for (const JsonValue row : document.parse(response.body)["data"]) names.emplace(row["name"].text());
  } catch (const RecordError&) {
    throw_server_error(response);
  }
  if (names.empty()) throw_server_error(response);
  return names;
}

void Table::prepare() {
  const std::string table = quote_identifier(settings_.database) + '.' + quote_identifier(settings_.table);
  const std::set<std::string> columns = query_names("DESCRIBE TABLE " + table);
  for (const std::string& column : {settings_.id_column, settings_.text_field}) {
    if (column.empty() || columns.contains(column)) continue;
    throw ConnectorError("clickhouse.missing_column", (table + " has no column ").append(column),
                         {.hint = "check id_column and text_field"});
  }
  const std::set<std::string> known = query_names("SELECT name FROM system.settings");
  supports_tokens_ = known.contains(kTokenSetting);
  std::map<std::string, std::string> chosen(kFixedSettings.begin(), kFixedSettings.end());
  chosen.emplace("async_insert", "0");
  chosen.emplace("date_time_input_format", "best_effort");
  chosen.emplace("input_format_skip_unknown_fields", settings_.ignore_unknown_fields ? "1" : "0");
  // Deduplication by content would drop a block of new records that equal earlier ones.
  if (!supports_tokens_ && settings_.id_column.empty()) chosen.emplace("insert_deduplicate", "0");
  std::erase_if(chosen, [&](const auto& setting) { return !known.contains(setting.first); });
  for (const auto& [name, value] : settings_.settings) chosen[name] = value;
  chosen["query"] = "INSERT INTO " + table + " FORMAT JSONEachRow";
  insert_url_ = settings_.endpoint("/");
  for (const auto& [name, value] : chosen) append_query_parameter(insert_url_, name, value);
}

void Table::insert(std::string_view rows, std::string_view token) {
  std::string url = insert_url_;
  if (supports_tokens_) append_query_parameter(url, kTokenSetting, token);
  const HttpResult& response = post_bulk(service_, url, "application/x-ndjson", rows, settings_.gzip);
  const int code = exception_code(response);
  // An exception can follow a 200 status line.
  if (response.status == 200 && code == 0 && response.body.empty()) return;
  if (response.status != 413 && !is_data_error(code, response.body)) throw_server_error(response);
  throw RecordError("clickhouse.rejected",
                    "the INSERT failed with status " + std::to_string(response.status) + ": " + response.body.substr(0, 800),
                    {.http_status = response.status});
}

}  // namespace sluice::clickhouse_sink
