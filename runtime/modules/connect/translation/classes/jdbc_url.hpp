// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/connect/translation/connector_class.hpp"

namespace sluice::connect {

struct JdbcDatabase {
  bool is_mysql = false;
  std::string name{};
  bool zero_dates_as_null = false;
};

// Maps connection.url, `user_key` and connection.password to the connection settings of a PostgreSQL or MySQL plugin.
// Refuses another database, and a parameter that could change the results.
[[nodiscard]] JdbcDatabase read_jdbc_connection(Job& job, std::string_view user_key);

}  // namespace sluice::connect
