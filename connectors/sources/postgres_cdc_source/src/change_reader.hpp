// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <unordered_map>

#include "snapshot/snapshots.hpp"

namespace sluice::postgres {

// Turns the messages of one replication connection into events. It skips changes that the state already covers.
class ChangeReader {
 public:
  struct Parts {
    const CdcConfig& config;
    const Context& context;
    CdcState& state;
    Latest& latest;
    cdc::Outbox<CdcState>& outbox;
    TableTracker& tracker;
    Snapshots& snapshots;
    EventWriter& events;
  };

  explicit ChangeReader(const Parts& parts) : parts_(parts), state_(parts.state) {}

  void operator()(const pgoutput::Ignored& /*message*/) {}
  void operator()(const pgoutput::Keepalive& keepalive);
  void operator()(const pgoutput::Begin& begin);
  void operator()(const pgoutput::Commit& commit);
  void operator()(const pgoutput::Relation& relation);
  void operator()(pgoutput::Change& change);
  void operator()(const pgoutput::Truncate& truncate);

  // False in the middle of a transaction, also one that the server has yet to send again.
  [[nodiscard]] bool between_transactions() const { return !in_transaction_ && state_.position.index == 0; }
  // For each table with a change since the last call: the milliseconds from the commit of the last one to its arrival.
  [[nodiscard]] std::map<Oid, std::int64_t> take_lags() { return std::exchange(lags_ms_, {}); }

 private:
  struct Table {
    StreamedRelation relation;
    std::optional<RowMapping> mapping = {};
    std::shared_ptr<const Shape> shape = {};  // from which `mapping` was made
  };

  [[nodiscard]] Table* begin_change(Oid relation, std::uint64_t lsn);
  void watch_unsent_rows(const TableState& table, const pgoutput::Change* change, bool is_sent);
  void send(Table& table, const pgoutput::Change* change);
  [[nodiscard]] bool send_early(const Table& table, const pgoutput::Change* change);
  void advance(Position position);

  Parts parts_;
  CdcState& state_;
  std::unordered_map<Oid, Table> tables_;
  std::array<Oid, 2> last_relations_{};  // since the last change
  std::map<Oid, std::int64_t> lags_ms_;
  std::int64_t lag_ms_ = 0;  // of the current transaction
  Stamp stamp_;
  bool in_transaction_ = false;
};

}  // namespace sluice::postgres
