// SPDX-License-Identifier: Apache-2.0
// The actions of `sluice mirror cutover` for MySQL and MariaDB.
#pragma once

#include <string>

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/mysql/connection.hpp"

namespace sluice::mysql {

// Runs cutover::kSchema. `open` must select the table's database. The tables of `main_database` have no schema in requests.
[[nodiscard]] std::string describe_schema(Connection& sql, const Context& context, const ActionRequest& request,
                                          const compare::OpenTable& open, const std::string& main_database);
// Runs cutover::kCutOver in the current database.
[[nodiscard]] std::string cut_over(Connection& sql, const Context& context, const ActionRequest& request, const cutover::SinkFacts& sink);

}  // namespace sluice::mysql
