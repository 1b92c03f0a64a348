// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <vector>

#include "envelope.hpp"

namespace sluice::postgres {

// Reads tables as of one LSN: the snapshot contains exactly the transactions that commit before it.
class Snapshot {
 public:
  // Waits for the write transactions that are open on the server.
  Snapshot(const CdcConfig& config, const Context& context, std::vector<TableName> tables);

  [[nodiscard]] std::uint64_t lsn() const { return stamp_.lsn; }
  [[nodiscard]] bool done() const { return current_ == tables_.size(); }
  // Queues the next event. At the end of a table, records in `state` that the table is complete.
  void step(CdcState& state, Outbox<CdcState>& outbox);

 private:
  void lock(const TableName& table);
  void begin_table(const TableName& table, const Capture& capture);

  const CdcConfig& config_;
  const Context& context_;
  Connection sql_;
  std::vector<TableName> tables_;
  std::size_t current_ = 0;
  std::unique_ptr<Envelope> envelope_;  // set while a table is being read
  Stamp stamp_;
  Tuple tuple_;
};

}  // namespace sluice::postgres
