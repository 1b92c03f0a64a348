// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/connector/action.hpp>

#include "connectors/lib/cdc/actions.hpp"
#include "session.hpp"

namespace sluice::mysql_cdc {

inline constexpr cdc::SnapshotRequest::Dialect kActionDialect{"mysql.action", cdc::NamePattern::Syntax::kMysql, "database", "orders"};

// Runs one of the instance actions. They are those of postgres_cdc_source, but `position` gives `current` and `stored` as times in
// microseconds. Throws RecordError for bad arguments.
[[nodiscard]] std::string run_action(const ActionRequest& request, Session& session, const cdc::StatusBoard& board);
// Runs one of the detached actions of `sluice mirror`.
[[nodiscard]] std::string run_comparison(const Settings& settings, const Context& context, const ActionRequest& request);

}  // namespace sluice::mysql_cdc
