// SPDX-License-Identifier: Apache-2.0
// The actions of `sluice mirror cutover` for PostgreSQL.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// Throws if the table is not captured.
using CapturedColumns = std::function<std::set<std::string>(const cutover::TableName&)>;

// Runs cutover::kSchema.
[[nodiscard]] std::string describe_schema(Connection& sql, const ActionRequest& request, const CapturedColumns& captured);
// Runs cutover::kCutOver.
[[nodiscard]] std::string cut_over(Connection& sql, const ConnectionConfig& login, const Context& context, const ActionRequest& request,
                                   const cutover::SinkFacts& sink);

}  // namespace sluice::postgres
