// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <string>
#include <vector>

#include <sluice/binding.hpp>

namespace sluice::sql {

enum class PayloadFormat : std::uint8_t { kJson, kConnect };
constexpr auto enum_names(PayloadFormat /*tag*/) {
  return std::to_array<EnumName<PayloadFormat>>({{"json", PayloadFormat::kJson}, {"connect", PayloadFormat::kConnect}});
}

// The settings of every polling source.
struct PollingSettings {
  std::string table;
  std::vector<std::string> tables{};
  bool topic_per_table = false;
  std::string query;
  std::vector<std::string> cursor_columns;
  bool read_all = false;
  std::string cursor_time_zone{};
  Duration cursor_delay{};
  std::vector<std::string> key_columns;
  PayloadFormat row_format = PayloadFormat::kJson;
  bool full_schema = false;
  bool trim_padding = false;  // a setting only of PostgreSQL's source
  Duration poll_interval{};
  std::uint32_t page_rows = 0;
  bool wait_for_transactions = true;

  template <typename C>
  static void bind_polling(Binding<C>& b, const char* table_description) {
    using namespace std::chrono_literals;
    using Names = std::vector<std::string>;
    b.template optional<std::string>("table", &C::table, "", table_description);
    b.template optional<Names>("tables", &C::tables, {}, "Several tables to read instead of `table`.");
    b.template optional<bool>(
        "topic_per_table", &C::topic_per_table, false,
        "Send each of `tables` to a topic of its name. Otherwise each needs the `[[streams]]` entry at the same position.");
    b.template optional<std::string>("query", &C::query, "",
                                     "A SELECT to read instead of `table`. The connector adds the cursor condition, order and limit.");
    b.template optional<Names>("cursor_columns", &C::cursor_columns, {},
                               "Columns whose values grow with each new or changed row, such as `id` or `updated_at`.");
    b.template optional<bool>("read_all", &C::read_all, false, "Read every row after each `poll_interval`, without `cursor_columns`.");
    b.template optional<std::string>(
        "cursor_time_zone", &C::cursor_time_zone, "",
        "Time zone in which a `timestamp` or `date` cursor is written, such as `Europe/Paris`. Defaults to the database's.");
    b.template optional<Duration>("cursor_delay", &C::cursor_delay, 0s, {0ms, 24h * 365},
                                  "Read a row only once the time in its first cursor column is this old.");
    b.template optional<Names>("key_columns", &C::key_columns, {}, "Columns of the record key. Defaults to the table's primary key.");
    b.template optional<PayloadFormat>("row_format", &C::row_format, PayloadFormat::kJson,
                                       "`connect` writes the schema and values of Kafka Connect's JDBC source, and no key.");
    b.template optional<bool>("full_schema", &C::full_schema, false,
                              "Also send NOT NULL and the primary key's column order, for sinks that create tables.");
    b.template optional<Duration>("poll_interval", &C::poll_interval, 1s, {0ms, 24h},
                                  "Delay before looking for new rows once all have been read.");
    b.template optional<std::uint32_t>("page_rows", &C::page_rows, 10'000, {1, 1'000'000},
                                       "Rows per query. Rows with equal cursor values always stay in one page.");
    b.template optional<bool>("wait_for_transactions", &C::wait_for_transactions, true,
                              "Hold new rows back until older transactions have ended, so that late commits are not skipped.");
  }
  void validate_polling() const;
  // The routed topic for an entry of `tables`. Empty if the table goes to its `[[streams]]` entry.
  [[nodiscard]] std::string topic_of(std::string entry) const;
  // One name for each table. A query has the empty name.
  [[nodiscard]] std::vector<std::string> relations() const { return tables.empty() ? std::vector{table} : tables; }
};

}  // namespace sluice::sql
