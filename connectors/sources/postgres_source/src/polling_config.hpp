// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

struct PollingConfig : ConnectionConfig {
  std::string table;
  std::string query;
  std::vector<std::string> cursor_columns;
  std::string cursor_time_zone{};
  std::vector<std::string> key_columns;
  Duration poll_interval{};
  std::uint32_t page_rows = 0;
  bool wait_for_transactions = true;

  static void bind(Binding<PollingConfig>& b);
  void validate() const;
};

}  // namespace sluice::postgres
