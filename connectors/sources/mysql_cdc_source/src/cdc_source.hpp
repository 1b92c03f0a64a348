// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/plugin.hpp>

#include "actions.hpp"
#include "connectors/lib/cdc/one_time_read.hpp"
#include "connectors/lib/cdc/sample_rows.hpp"
#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/debezium/heartbeat.hpp"

namespace sluice::mysql_cdc {

// Connects a Session to the host. After any failure it starts a new session from the last checkpoint.
class CdcSource final : public Source {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "mysql_cdc_source",
                                          .summary = "Captures MySQL or MariaDB tables: a snapshot, then every change.",
                                          .max_batches_in_flight = 2,
                                          .bulk = true,
                                          .can_wait = true,
                                          .drains = true,
                                          .records = {.kind = RecordKind::kChanges}};
  static constexpr auto kActions =
      cutover::with_action(cutover::with_action(cutover::kSourceActions, debezium::kTopicSignals), cdc::kSampleRows);

  CdcSource(Config config, Context& context) : settings_(std::move(config)), context_(context) {}

  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) override;
  void close() override { one_time_ ? one_time_->close() : disconnect(); }
  std::string act(const ActionRequest& request);
  static std::string act_detached(const Config& config, Context& context, const ActionRequest& request) {
    return run_comparison(config, context, request);
  }

 private:
  void connect();
  void disconnect();
  void send_heartbeat(SourceWriter& writer);

  const Settings settings_;
  Context& context_;
  Progress progress_;
  cdc::StatusBoard board_{context_};  // outlives sessions, so that a problem stays visible during an outage
  debezium::Heartbeat heartbeat_{settings_, context_};
  std::unique_ptr<Session> session_;
  std::optional<cdc::OneTimeRead> one_time_;  // with `snapshot_only`, it replaces the session
  bool draining_ = false;                     // read nothing until the outbox is acknowledged
};

}  // namespace sluice::mysql_cdc
