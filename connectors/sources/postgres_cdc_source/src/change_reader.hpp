// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <unordered_map>

#include "envelope.hpp"
#include "pgoutput.hpp"

namespace sluice::postgres {

// Turns the messages of one replication connection into events. It skips changes that the state or a table's snapshot already covers.
class ChangeReader {
 public:
  // `listed_lsn` is the end of WAL just before the publication's tables were listed.
  ChangeReader(const CdcConfig& config, Catalog& catalog, CdcState& state, Outbox<CdcState>& outbox, std::uint64_t listed_lsn)
      : config_(config), catalog_(catalog), state_(state), outbox_(outbox), listed_lsn_(listed_lsn) {}

  void operator()(const pgoutput::Ignored& /*message*/) {}
  void operator()(const pgoutput::Keepalive& keepalive);
  void operator()(const pgoutput::Begin& begin);
  void operator()(const pgoutput::Commit& commit);
  void operator()(const pgoutput::Relation& relation);
  void operator()(const pgoutput::Change& change);
  void operator()(const pgoutput::Truncate& truncate);

  // True once the stream has reached a new or redefined table. The caller must stop and take a snapshot of it.
  [[nodiscard]] bool needs_snapshot() const { return needs_snapshot_; }

 private:
  struct Table {
    std::unique_ptr<Envelope> envelope;  // null: not captured
    std::uint64_t snapshot_lsn = 0;
    bool is_new = false;
  };

  [[nodiscard]] const Envelope* begin_change(Oid relation, std::uint64_t lsn);
  void push_delete(Event event);
  void advance(Position position);

  const CdcConfig& config_;
  Catalog& catalog_;
  CdcState& state_;
  Outbox<CdcState>& outbox_;
  std::uint64_t listed_lsn_;
  std::unordered_map<Oid, Table> tables_;
  Stamp stamp_;
  bool in_transaction_ = false;
  bool needs_snapshot_ = false;
};

}  // namespace sluice::postgres
