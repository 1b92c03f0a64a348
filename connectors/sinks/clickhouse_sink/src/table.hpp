// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <stop_token>
#include <string>
#include <string_view>

#include "settings.hpp"

namespace sluice::clickhouse_sink {

// The target table, through the HTTP interface. One thread at a time.
class Table {
 public:
  Table(const Settings& settings, std::stop_token stop);

  // Checks the table and chooses the settings that the server knows. Must succeed before insert.
  void prepare();
  // Inserts JSONEachRow lines. Throws RecordError if the server rejects their content, and ConnectorError otherwise.
  void insert(std::string_view rows, std::string_view token);

 private:
  // The values of the column `name` in the query's result.
  [[nodiscard]] std::set<std::string> query_names(const std::string& query);

  const Settings& settings_;
  HttpService service_;
  std::string insert_url_;
  bool supports_tokens_ = false;
};

}  // namespace sluice::clickhouse_sink
