// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/sql/polling/poller.hpp"
#include "settings.hpp"

namespace sluice::mysql_source {

class PollingSource final : public sql::Poller {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "mysql_source",
                                          .summary = "Polls MySQL or MariaDB tables or a query by cursor columns.",
                                          .records = {.kind = RecordKind::kRows}};

  PollingSource(const Config& config, Context& context)
      : Poller(config, context, "mysql.polling_state"), config_(config), context_(context) {}

 private:
  [[nodiscard]] Readers connect() override;
  [[nodiscard]] bool is_faulty_statement(const ConnectorError& error) const override;

  Config config_;
  Context& context_;
};

}  // namespace sluice::mysql_source
