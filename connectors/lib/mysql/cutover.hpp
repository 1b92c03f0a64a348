// SPDX-License-Identifier: Apache-2.0
// The actions of `sluice mirror cutover` for MySQL and MariaDB.
#pragma once

#include <functional>
#include <string>

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/mysql/connection.hpp"

namespace sluice::mysql {

struct CapturedTable {
  std::string database;
  std::string name;
  std::function<bool(const std::string& column)> hides = {};  // empty if every column is captured
};
// Throws RecordError for a table that is not captured.
using FindTable = std::function<CapturedTable(const std::string& schema, const std::string& name)>;

// Runs cutover::kSchema. The tables of `main_database` have no schema in requests.
[[nodiscard]] std::string describe_schema(Connection& sql, const Context& context, const ActionRequest& request, const FindTable& find,
                                          const std::string& main_database);
// Runs cutover::kCutOver in the current database. `login` is for further connections.
[[nodiscard]] std::string cut_over(Connection& sql, const ConnectionConfig& login, const Context& context, const ActionRequest& request,
                                   const cutover::SinkFacts& sink);

}  // namespace sluice::mysql
