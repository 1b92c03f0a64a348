// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <memory>

#include <sluice/plugin.hpp>

#include "capture_session.hpp"
#include "connectors/lib/cdc/checked_connection.hpp"
#include "connectors/lib/cdc/one_time_read.hpp"
#include "connectors/lib/cdc/sample_rows.hpp"
#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/debezium/heartbeat.hpp"
#include "connectors/lib/pg_dump/actions.hpp"
#include "retire_action.hpp"
#include "slot_check.hpp"

namespace sluice::postgres {

// Connects a CaptureSession to the host. After any failure it starts a new session from the last event read.
class CdcSource final : public Source {
 public:
  using Config = CdcConfig;
  static constexpr Descriptor kDescriptor{.id = "postgres_cdc_source",
                                          .summary = "Captures PostgreSQL tables: a snapshot, then every change.",
                                          .max_batches_in_flight = 2,
                                          .bulk = true,
                                          .can_wait = true,
                                          .drains = true,
                                          .records = {.kind = RecordKind::kChanges}};
  static constexpr auto kActions = cutover::with_action(
      cutover::with_action(cutover::with_action(cutover::with_action(cutover::with_action(cutover::kSourceActions, debezium::kTopicSignals),
                                                                     cdc::kSampleRows),
                                                pg_dump::kMove),
                           kCheckResources),
      kRetire);

  CdcSource(Config config, Context& context);

  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) override;
  void pause() override;
  void close() override { one_time_ ? one_time_->close() : disconnect(); }
  std::string act(const ActionRequest& request);
  static std::string act_detached(const Config& given, Context& context, const ActionRequest& request);

 private:
  void check_server();
  void start_session();
  void disconnect();
  void send_heartbeat(SourceWriter& writer);

  Config config_;
  Context& context_;
  Gauge lag_bytes_;
  CaptureProgress progress_;
  CaptureStatus status_{config_, context_};
  debezium::Heartbeat heartbeat_{config_, context_};
  cdc::CheckedConnection<SlotConnection> checked_;
  std::unique_ptr<CaptureSession> session_;
  std::optional<cdc::OneTimeRead> one_time_;  // with `snapshot_only`, it replaces the session
  bool draining_ = false;                     // read nothing until the outbox is acknowledged
};

}  // namespace sluice::postgres
