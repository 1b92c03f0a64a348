// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/pg_dump/actions.hpp"
#include "connectors/lib/sql/load_steps.hpp"
#include "connectors/lib/sql/load_target.hpp"
#include "connectors/lib/sql/sql_sink.hpp"
#include "sink_session.hpp"

namespace sluice::postgres {

class PostgresSink final : public sql::SqlSink {
 public:
  using Config = SinkConfig;
  static constexpr Descriptor kDescriptor =
      describe("postgres_sink", "Inserts, upserts or applies change events in PostgreSQL, exactly once.");
  static constexpr auto kActions = cutover::with_action(
      cutover::with_action(cutover::with_action(cutover::with_action(cutover::kSinkActions, sql::kLoadTarget), sql::kLoadCommit),
                           pg_dump::kMove),
      sql::kForgetOffsets);

  PostgresSink(const Config& config, Context& context)
      : SqlSink(std::type_identity<SinkSession>(), kDialect, config, context), config_(config), host_(context) {}
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  // A one-off job restores what it has suspended.
  void close() override;
  [[nodiscard]] bool takes_mixed_blocks() const override { return config_.mode == Mode::kCdc; }
  static std::string act_detached(const Config& config, Context& context, const ActionRequest& request);

 private:
  const Config config_;
  const Context& host_;
  bool was_assigned_ = false;
};

}  // namespace sluice::postgres
