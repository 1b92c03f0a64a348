// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include <sluice/context.hpp>

#include "settings.hpp"
#include "sql_text.hpp"

namespace sluice::clickhouse_sink {

// What the server supports.
struct Dialect {
  std::string url{};  // with the settings of every request
  bool supports_tokens = false;
  bool reads_numbers_as_seconds = false;  // in a DateTime64 column; before 26.8 they are ticks
  bool replaces_nulls = false;            // with defaults, although `settings` does not ask for that
  bool reserves_virtual_names = false;    // all of them, such as _part and _table; earlier servers reserve only the stored ones
  bool replicates = false;                // new tables need a replicated engine
};

// The HTTP interface. One thread at a time.
//
// A failure throws ConnectorError. In cdc mode, and if `table` is a template, a failure that concerns one table throws TransientError.
class Server {
 public:
  Server(const Settings& settings, const Context& context, std::stop_token stop);

  // Chooses the settings that the server knows. Either this or set_dialect must come first.
  void negotiate();
  [[nodiscard]] const Dialect& dialect() const { return dialect_; }
  void set_dialect(const Dialect& dialect) { dialect_ = dialect; }

  // False if dates and times are limited to the years 1900 to 2299. The first call asks the server.
  [[nodiscard]] bool stores_all_years();
  // The engine of a new table, given its form without replication.
  [[nodiscard]] std::string engine(const std::string& plain) const { return dialect_.replicates ? "Replicated" + plain : plain; }

  // The quoted database and table.
  [[nodiscard]] std::string qualify(std::string_view table) const;
  void execute(const std::string& statement);
  // The same, but a statement that the server refuses for any lasting reason throws TransientError.
  void change_table(const std::string& statement);
  // Returns the rows as an array of objects, valid until the next call.
  [[nodiscard]] JsonValue select(const std::string& query);
  // The same for a query with values from records. Throws RecordError if the server rejects one, or if the result is too large.
  [[nodiscard]] JsonValue select_by_values(const std::string& query);

  // A deduplication token that no other block has, so that a deliberate replay of old offsets is inserted again.
  [[nodiscard]] std::string new_token() { return token_prefix_ + std::to_string(++tokens_); }
  // Inserts JSONEachRow lines. Throws RecordError if the server rejects their content.
  // `conversion` is a column list and a SELECT, up to the last argument of the table function that reads the lines.
  void insert(const std::string& table, std::string_view rows, std::string_view token, std::string_view conversion = {});

 private:
  [[nodiscard]] JsonValue rows_of(const HttpResult& response);
  [[nodiscard]] const HttpResult& post(const std::string& statement);
  void check_content(const HttpResult& response, const char* statement) const;
  void check_success(const HttpResult& response) const;
  [[noreturn]] void throw_error(const HttpResult& response) const;
  void report_repeats(const std::string& table, std::string_view message) const;

  const Settings& settings_;
  const Context& context_;
  HttpService service_;
  bool has_several_tables_;
  Dialect dialect_;
  std::optional<bool> stores_all_years_;
  std::string token_prefix_ = "sluice-";
  std::uint64_t tokens_ = 0;
  JsonDocument response_;
};

}  // namespace sluice::clickhouse_sink
