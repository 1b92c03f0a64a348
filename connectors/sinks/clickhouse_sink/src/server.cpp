// SPDX-License-Identifier: Apache-2.0
#include "server.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <random>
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
constexpr int kNoDataToInsert = 108;
constexpr int kAuthenticationFailed = 516;
constexpr int kTooManyParts = 252;
// Any other exception from a function that executes on the rows is caused by a value.
constexpr std::array kResourceErrors{
    3,     // UNEXPECTED_END_OF_FILE
    32,    // ATTEMPT_TO_READ_AFTER_EOF
    60,    // UNKNOWN_TABLE
    81,    // UNKNOWN_DATABASE
    159,   // TIMEOUT_EXCEEDED
    160,   // TOO_SLOW
    173,   // CANNOT_ALLOCATE_MEMORY
    202,   // TOO_MANY_SIMULTANEOUS_QUERIES
    209,   // SOCKET_TIMEOUT
    210,   // NETWORK_ERROR
    236,   // ABORTED
    241,   // MEMORY_LIMIT_EXCEEDED
    394,   // QUERY_WAS_CANCELLED
    439,   // CANNOT_SCHEDULE_TASK
    497,   // ACCESS_DENIED
    754,   // UDF_EXECUTION_FAILED
    999,   // KEEPER_EXCEPTION
    1000,  // POCO_EXCEPTION
};
constexpr std::array kTableErrors{
    16,   // NO_SUCH_COLUMN_IN_TABLE
    47,   // UNKNOWN_IDENTIFIER
    48,   // NOT_IMPLEMENTED, for a view
    60,   // UNKNOWN_TABLE
    242,  // TABLE_IS_READ_ONLY
    kTooManyParts,
    497,  // ACCESS_DENIED
    774,  // TABLE_IS_PERMANENTLY_READ_ONLY
};
constexpr std::string_view kViewPhrase = "while pushing to view ";
// This setting lets the sink rebuild a table from an earlier server that has a column such as _table. A new column still gets a substitute,
// because a query of an added _distance or _part_offset crashes the server.
constexpr const char* kReservedNamesSetting = "allow_reserved_column_names";
constexpr const char* kRawNumberSetting = "input_format_read_datetime_number_as_raw_value";

// Returns 0 if the response reports no exception.
int exception_code(const HttpResult& response) {
  constexpr std::string_view kPrefix = "Code: ";
  std::string digits = response.header("X-ClickHouse-Exception-Code");
  if (digits.empty() && response.body.starts_with(kPrefix)) digits = response.body.substr(kPrefix.size(), 8);
  int code = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), code);
  return code;
}

// A statement in a replicated database returns a row per replica.
bool has_failed(const HttpResult& response) {
  return response.status != 200 || exception_code(response) != 0 || response.body.find("DB::Exception") != std::string::npos;
}

bool is_data_error(int code, std::string_view message) {
  const auto mentions = [&](const char* phrase) { return message.find(phrase) != std::string_view::npos; };
  if (code == kTooManyParts) return mentions("partitions for single INSERT");
  // A dictionary function can also fail because its source is down.
  const bool in_function = mentions("while executing 'FUNCTION ") && !mentions("while executing 'FUNCTION dict");
  if (in_function && code != 0 && std::ranges::count(kResourceErrors, code) == 0) return true;
  if (std::ranges::count(kFieldErrors, code) > 0) return std::ranges::any_of(kValuePhrases, mentions);
  return std::ranges::count(kDataErrors, code) > 0;
}

void allow_query_size(std::string& url, std::string_view statement) {
  constexpr std::size_t kDefaultQueryBytesMax = 256 << 10;
  if (statement.size() >= kDefaultQueryBytesMax) append_query_parameter(url, "max_query_size", std::to_string(2 * statement.size()));
}

// The settings that the sink wants, unless the server lacks them or the user sets them.
std::map<std::string, std::string> preferred_settings(const Settings& settings, bool replicates) {
  const char* const skip_unknown = settings.ignore_unknown_fields ? "1" : "0";
  std::map<std::string, std::string> chosen{{kReservedNamesSetting, "1"},
                                            {"async_insert", "0"},
                                            {"date_time_input_format", "best_effort"},
                                            {"date_time_overflow_behavior", "throw"},
                                            {"input_format_skip_unknown_fields", skip_unknown},
                                            {"input_format_json_ignore_unknown_keys_in_named_tuple", skip_unknown},
                                            {"input_format_ipv4_default_on_conversion_error", "0"},
                                            {"input_format_ipv6_default_on_conversion_error", "0"}};
  chosen.insert(kFixedSettings.begin(), kFixedSettings.end());
  if (settings.mode == Mode::kCdc) {
    // The output settings let a stored value be inserted again unchanged.
    chosen.insert({{kNullSetting, "0"},
                   {"date_time_output_format", "iso"},
                   {"output_format_json_quote_denormals", "1"},
                   {"output_format_json_quote_decimals", "1"},
                   {"output_format_json_quote_64bit_integers", "0"},
                   {"precise_float_parsing", "1"}});
    // A mirror writes back what it reads, so a replica must not answer with older rows. Replicated engines also need a serial quorum.
    chosen.emplace("select_sequential_consistency", "1");
    if (replicates) chosen.insert({{"insert_quorum", "auto"}, {"insert_quorum_parallel", "0"}});
  }
  if (settings.native_types) chosen.emplace("precise_float_parsing", "1");
  return chosen;
}

}  // namespace

Server::Server(const Settings& settings, const Context& context, std::stop_token stop)
    : settings_(settings),
      context_(context),
      service_(settings, std::move(stop), 64 * kMiB),
      has_several_tables_(settings.mode == Mode::kCdc || !settings.table_template().is_constant()) {
  service_.authorize("Bearer", settings.token);
  std::random_device random;
  for (int word = 0; word < 4; ++word) token_prefix_.append(std::to_string(random())) += '-';
}

void Server::negotiate() {
  // The query carries the user's settings, so that an invalid value fails here and is not taken for a bad row.
  dialect_.url = settings_.endpoint("/");
  for (const auto& [name, value] : settings_.settings) {
    if (name != kRawNumberSetting || value != "1") append_query_parameter(dialect_.url, name, value);
  }
  std::map<std::string, std::string> known;
  for (const JsonValue row : select("SELECT name, value FROM system.settings")) known.emplace(row["name"].text(), row["value"].text());
  // A server without this setting always behaves as if it were on.
  const auto raw = settings_.settings.find(kRawNumberSetting);
  if (raw != settings_.settings.end() && raw->second == "1" && known.contains(kRawNumberSetting))
    append_query_parameter(dialect_.url, kRawNumberSetting, known[kRawNumberSetting] = "1");
  dialect_.supports_tokens = known.contains(kTokenSetting);
  dialect_.reserves_virtual_names = known.contains(kReservedNamesSetting);
  dialect_.reads_numbers_as_seconds = known.contains(kRawNumberSetting) && known.at(kRawNumberSetting) == "0";
  dialect_.replaces_nulls = known.contains(kNullSetting) && known.at(kNullSetting) == "1" && !settings_.settings.contains(kNullSetting);
  if (settings_.native_types) {
    for (const JsonValue row : select("SELECT engine FROM system.databases WHERE name = " + quote_literal(settings_.database)))
      dialect_.replicates = row["engine"].text() == "Replicated";
  }
  std::map<std::string, std::string> chosen = preferred_settings(settings_, dialect_.replicates);
  // Deduplication by content would drop a block of new records that equal earlier ones.
  if (!dialect_.supports_tokens && settings_.id_column.empty()) chosen.emplace("insert_deduplicate", "0");
  for (const auto& [name, value] : chosen) {
    if (known.contains(name) && !settings_.settings.contains(name)) append_query_parameter(dialect_.url, name, value);
  }
}

bool Server::stores_all_years() {
  if (!stores_all_years_) {
    constexpr int kUnknownFunction = 46;
    const HttpResult& response = post("SELECT toString(toDate32OrZero('0001-01-01')) AS day FORMAT JSON");
    const int code = exception_code(response);
    const JsonValue rows = code == kUnknownFunction || is_data_error(code, response.body) ? JsonValue() : rows_of(response);
    stores_all_years_ = rows.begin() != rows.end() && (*rows.begin())["day"].text() == "0001-01-01";
  }
  return *stores_all_years_;
}

std::string Server::qualify(std::string_view table) const {
  return quote_identifier(settings_.database) + '.' + quote_identifier(table);
}

void Server::throw_error(const HttpResult& response) const {
  const std::string hint = response.status == 404 ? "check `url`, `database` and `table`" : "";
  if (!has_several_tables_ || std::ranges::count(kTableErrors, exception_code(response)) == 0) throw_http_error(response, hint);
  throw TransientError(
      "clickhouse.table", response.body.substr(0, 800),
      {.hint = settings_.mode == Mode::kCdc ? "create or fix the table"
                                            : "create or fix the table, or set failure.transient to give up on its records"});
}

// An exception can follow a 200 status line.
void Server::check_success(const HttpResult& response) const {
  if (response.status != 200 || exception_code(response) != 0 || !response.body.empty()) throw_error(response);
}

void Server::check_content(const HttpResult& response, const char* statement) const {
  if (response.status != 413 && !is_data_error(exception_code(response), response.body)) return;
  throw RecordError(
      "clickhouse.rejected",
      std::string("the ") + statement + " failed with status " + std::to_string(response.status) + ": " + response.body.substr(0, 800),
      {.http_status = response.status});
}

JsonValue Server::rows_of(const HttpResult& response) {
  if (response.status != 200) throw_error(response);
  JsonValue result;
  try {
    result = response_.parse(response.body);
  } catch (const RecordError&) {
    throw_error(response);
  }
  if (result["data"].kind() != JsonKind::kArray || result["exception"].exists()) throw_error(response);
  return result["data"];
}

const HttpResult& Server::post(const std::string& statement) {
  std::string url = dialect_.url;
  allow_query_size(url, statement);
  return service_.send({.method = "POST", .url = url, .body = statement});
}

void Server::execute(const std::string& statement) {
  if (const HttpResult& response = post(statement); has_failed(response)) throw_error(response);
}

void Server::change_table(const std::string& statement) {
  const HttpResult& response = post(statement);
  if (!has_failed(response)) return;
  const int code = exception_code(response);
  if (code == 0 || code == kAuthenticationFailed || std::ranges::count(kResourceErrors, code) > 0) throw_error(response);
  throw TransientError("clickhouse.table", response.body.substr(0, 800), {.hint = "fix the table, or make the change yourself"});
}

JsonValue Server::select(const std::string& query) {
  return rows_of(post(query + " FORMAT JSON"));
}

JsonValue Server::select_by_values(const std::string& query) {
  const HttpResult& response = post(query + " FORMAT JSON");
  if (response.status == 200 && response.body_cut) throw RecordError("clickhouse.rejected", "the stored row is larger than 64 MiB");
  check_content(response, "SELECT");
  return rows_of(response);
}

void Server::insert(const std::string& table, std::string_view rows, std::string_view token, std::string_view conversion) {
  std::string url = dialect_.url;
  std::string statement;
  if (conversion.empty()) {
    append_query_parameter(url, "query", "INSERT INTO " + qualify(table) + " FORMAT JSONEachRow");
  } else {
    // One thread keeps the rows in order, for ReplacingMergeTree and for deduplication.
    rows = statement = fmt::format("INSERT INTO {} {}, {}) SETTINGS max_threads = 1, max_insert_threads = 1", qualify(table), conversion,
                                   quote_literal(rows));
    allow_query_size(url, statement);
  }
  if (dialect_.supports_tokens) append_query_parameter(url, kTokenSetting, token);
  const HttpResult& response = post_bulk(service_, url, conversion.empty() ? "application/x-ndjson" : "text/plain", rows, settings_.gzip);
  if (rows.empty() && exception_code(response) == kNoDataToInsert) return;
  try {
    if (!rows.empty()) check_content(response, "INSERT");
  } catch (const RecordError&) {
    report_repeats(table, response.body);
    throw;
  }
  check_success(response);
}

// The server stores a block before its views see it, and each half of the block is stored again.
void Server::report_repeats(const std::string& table, std::string_view message) const {
  const std::size_t at = message.rfind(kViewPhrase);
  if (at == std::string_view::npos) return;
  message.remove_prefix(at + kViewPhrase.size());
  message = message.substr(0, message.find_first_of(" ,:\n"));
  if (message.ends_with('.')) message.remove_suffix(1);
  context_.raise_condition({.code = "clickhouse.repeated_rows",
                            .subject = table,
                            .text = "the materialized view " + std::string(message) + " rejected a row of " + table +
                                    ". The table and its other views can hold that block's rows several times, including the dead letter",
                            .hint = "Make the view accept every row, for example with toInt32OrNull, and remove the repeats. "
                                    "With id_column and a ReplacingMergeTree, the table removes them itself."});
}

}  // namespace sluice::clickhouse_sink
