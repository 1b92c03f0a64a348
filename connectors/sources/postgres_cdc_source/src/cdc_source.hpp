// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <vector>

#include <sluice/plugin.hpp>

#include "change_reader.hpp"
#include "replication_stream.hpp"
#include "snapshot.hpp"

namespace sluice::postgres {

// Sequences a capture: set up the slot, snapshot the tables that have no snapshot yet, then stream. After any failure it runs the same
// sequence again from `state_`.
class CdcSource final : public Source {
 public:
  using Config = CdcConfig;
  static constexpr Descriptor kDescriptor{.id = "postgres_cdc_source",
                                          .summary = "Captures PostgreSQL tables: a snapshot, then every change.",
                                          .max_batches_in_flight = 2,
                                          .bulk = true};

  CdcSource(Config config, Context& context);

  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) override;
  void pause() override;
  void close() override { disconnect(); }

 private:
  void fill(const PollRequest& request);
  void prepare();
  void start_stream();
  void read_stream(const PollRequest& request);
  void disconnect();

  Config config_;
  Context& context_;
  Gauge lag_bytes_;
  CdcState state_;  // as of the last event read
  Position durable_;
  Outbox<CdcState> outbox_;
  bool draining_ = false;  // read nothing until the outbox is acknowledged

  std::unique_ptr<Catalog> catalog_;
  std::vector<TableName> tables_;
  std::uint64_t listed_lsn_ = 0;
  std::uint64_t next_check_ns_ = 0;
  std::unique_ptr<Snapshot> snapshot_;
  std::unique_ptr<ReplicationStream> stream_;
  std::unique_ptr<ChangeReader> reader_;
};

}  // namespace sluice::postgres
