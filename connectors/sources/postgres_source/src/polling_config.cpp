// SPDX-License-Identifier: Apache-2.0
#include "polling_config.hpp"

namespace sluice::postgres {

void PollingConfig::bind(Binding<PollingConfig>& b) {
  using namespace std::chrono_literals;
  bind_connection(b);
  b.optional("table", &PollingConfig::table, "", "Table or view to read, written as in SQL.");
  b.optional("query", &PollingConfig::query, "",
             "A SELECT to read instead of `table`. The connector adds the cursor condition, order and limit.");
  b.required("cursor_columns", &PollingConfig::cursor_columns,
             "Columns whose values grow with each new or changed row, such as `id` or `updated_at`.");
  b.optional("cursor_time_zone", &PollingConfig::cursor_time_zone, "",
             "Time zone in which a `timestamp` or `date` cursor is written, such as `Europe/Paris`. Defaults to the database's.");
  b.optional("key_columns", &PollingConfig::key_columns, {}, "Columns of the record key. Defaults to the table's primary key.");
  b.optional("poll_interval", &PollingConfig::poll_interval, 1s, {0ms, 24h}, "Delay before looking for new rows once all have been read.");
  b.optional("page_rows", &PollingConfig::page_rows, 10'000, {1, 1'000'000},
             "Rows per query. Rows with equal cursor values always stay in one page.");
  b.optional("wait_for_transactions", &PollingConfig::wait_for_transactions, true,
             "Hold new rows back until older transactions have ended, so that late commits are not skipped.");
}

void PollingConfig::validate() const {
  validate_connection();
  if (table.empty() == query.empty()) throw ConfigError("/table", "set exactly one of `table` and `query`");
  if (cursor_columns.empty()) throw ConfigError("/cursor_columns", "name at least one cursor column");
}

}  // namespace sluice::postgres
