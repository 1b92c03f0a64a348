// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/sql/polling/poller.hpp"
#include "page_reader.hpp"

namespace sluice::postgres {

// All of `tables` have the same cursor columns, and a table keeps its cursor while it stays listed. With topic_per_table, sales.orders goes
// to the topic sales_orders. With read_all, a restart repeats the current pass.
class PollingSource final : public sql::Poller {
 public:
  using Config = PollingConfig;
  static constexpr Descriptor kDescriptor{
      .id = "postgres_source", .summary = "Polls a PostgreSQL table or query by cursor columns.", .records = {.kind = RecordKind::kRows}};

  PollingSource(const Config& config, Context& context) : Poller(config, context, "postgres.state"), config_(config), context_(context) {}

 private:
  [[nodiscard]] Readers connect() override;
  [[nodiscard]] bool is_faulty_statement(const ConnectorError& error) const override;

  Config config_;
  Context& context_;
};

}  // namespace sluice::postgres
