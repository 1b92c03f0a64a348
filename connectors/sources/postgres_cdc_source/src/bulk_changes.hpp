// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "event_writer.hpp"

namespace sluice::postgres {

// By attnum: the value that the old rows have in a new column, if it is known.
using Defaults = std::map<std::int64_t, std::optional<std::string>>;

// Sends the default of a new column, and the removal of a partition's rows, without a snapshot. With Debezium's envelope it only notes
// them in the table's state. It lasts for one connection.
//
// The WAL does not show where these migrations happened. A default is therefore sent before the first change that has its column, and a
// removal before the first change of another partition within its bounds. Without such a change, both are sent when the stream reaches the
// observation that shows them.
//
// A constant or stable default, such as true or now(), still needs a snapshot if the value exceeds 4 kB, the table is rewritten before the
// source reaches the migration, or its snapshot is running. It also does if the table's next change updates a primary key and is not the
// first of its transaction.
//
// A removed RANGE or LIST partition needs a partition key of one captured column at each level: an integer, date or timestamp, or for a
// list also text, varchar, uuid or boolean. It still needs a snapshot if it is a default partition, the table's default partition is itself
// partitioned, or another partition takes over its values ambiguously. It also does if it lived for less than one idle_interval, if the
// table has no key and its snapshot is running, and before PostgreSQL 15 if it changed within the last idle_interval.
class BulkChanges {
 public:
  BulkChanges(const CdcConfig& config, Connection& sql, CdcState& state, EventWriter& events)
      : config_(config), sql_(sql), state_(state), events_(events) {}

  // The table as it would be without the migrations since `known` that need no snapshot. Nothing if there are none.
  [[nodiscard]] std::optional<TableDefinition> undo(const TableState& known, const TableDefinition& table) const;
  // The defaults of the layout's columns that have not been sent.
  [[nodiscard]] static Defaults due_defaults(const TableState& known, const TableDefinition& table, const TableLayout& layout);
  // Sends what `undo` has found and the stream has not needed yet. Call between transactions, before the state takes the definition.
  void send_rest(const TableState& known, const TableDefinition& table);

  // Whether a change of this partition can follow the removal of another one with the same bounds.
  [[nodiscard]] bool may_succeed(const TableState& known, Oid partition) const;
  // Takes note of such a change. `table` must be newer than it.
  void watch(const TableState& known, const TableDefinition& table, Oid partition);
  void forget(Oid table) { watched_.erase(table); }
  [[nodiscard]] bool is_watching(Oid table) const { return watched_.contains(table); }

  struct NextChange {
    const pgoutput::Change* change;  // null for a truncate
    const Stamp& stamp;
    bool is_from_successor = false;  // the server has named its partition, for which may_succeed() is true
  };
  // Sends what must precede the change. Returns why the table needs a snapshot instead, or an empty text.
  [[nodiscard]] std::string send_before(const NextChange& next, TableLayout& layout, const Defaults& defaults);

  // Before version 15, the server goes on to publish the changes of a detached partition under the name of its former root.
  [[nodiscard]] bool server_misses_detaches() const;

 private:
  [[nodiscard]] bool can_remove(const TableState& known, const TableDefinition& table, const Partition& partition) const;
  void note_omission(Oid table, TableState::Omitted omitted);

  const CdcConfig& config_;
  Connection& sql_;
  CdcState& state_;
  EventWriter& events_;
  // By table: the bounds of each lost partition, whose rows another partition may have taken over.
  std::map<Oid, std::map<Oid, std::vector<PartitionBound>>> watched_;
};

}  // namespace sluice::postgres
