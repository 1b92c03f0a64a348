// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include <sluice/plugin.hpp>

#include "page_reader.hpp"

namespace sluice::postgres {

class PollingSource final : public Source {
 public:
  using Config = PollingConfig;
  static constexpr Descriptor kDescriptor{.id = "postgres_source", .summary = "Polls a PostgreSQL table or query by cursor columns."};

  PollingSource(Config config, Context& context) : config_(std::move(config)), context_(context) {}

  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t /*batch_id*/, BatchResult result) override { outbox_.settle(result); }
  // A half-read page holds a lock on the table.
  void pause() override { reader_.reset(); }
  void close() override { reader_.reset(); }

 private:
  Config config_;
  Context& context_;
  Cursor cursor_{.config = &config_};  // as of the last row read
  cdc::Outbox<Cursor> outbox_;
  std::unique_ptr<PageReader> reader_;
};

}  // namespace sluice::postgres
