// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/sql/load_steps.hpp"
#include "connectors/lib/sql/load_target.hpp"
#include "connectors/lib/sql/sql_sink.hpp"
#include "sink_session.hpp"

namespace sluice::mysql_sink {

// Without create_tables, the user needs no ALTER, and outside a mirror it needs CREATE only until the offsets table exists.
class MysqlSink final : public sql::SqlSink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor =
      describe("mysql_sink", "Inserts, upserts or applies change events in MySQL or MariaDB, exactly once.");
  static constexpr auto kActions = cutover::with_action(
      cutover::with_action(cutover::with_action(cutover::kSinkActions, sql::kLoadTarget), sql::kLoadCommit), sql::kForgetOffsets);

  MysqlSink(const Config& config, Context& context) : SqlSink(std::type_identity<SinkSession>(), kDialect, config, context) {}
  static std::string act_detached(const Config& config, Context& context, const ActionRequest& request);
};

}  // namespace sluice::mysql_sink
