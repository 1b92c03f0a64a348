// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>

#include "binlog/event_decoder.hpp"
#include "cascades/cascade_writer.hpp"

namespace sluice::mysql_cdc {

// Turns table maps and rows events into change events. It skips the rows that the state already covers.
//
// A row's index counts the bytes of row data before it. That needs no decoding of other tables, and is the same on a replica, which groups
// the rows into other events.
class RowReader {
 public:
  RowReader(const CaptureParts& parts, TableTracker& tracker, Snapshots& snapshots, EventWriter& events)
      : parts_(parts), state_(parts.progress.state), tracker_(tracker), snapshots_(snapshots), events_(events) {}

  void begin_transaction();
  void map(const TableMapHeader& header);
  // Advances the stamp's index.
  void read(const RowsEvent& event, Stamp& stamp, bool is_xa);

  // Schedules a snapshot of each table that the transaction has mapped.
  void undo(const std::string& reason);
  // For each table with a change since the last call: the milliseconds from the commit of the last one to its arrival.
  [[nodiscard]] std::map<TableName, std::int64_t> take_lags();

 private:
  struct Table {
    TableName name = {};
    bool selected = false;
    std::uint64_t id = 0;
    std::string definition = {};
    std::uint64_t revision = 0;  // of Definitions, for which the rest was resolved
    bool has_children = false;   // a foreign key can pass its changes on
    std::optional<TableMap> map = {};
    std::string error = {};  // why there is no map
    std::optional<Layout> layout = {};
    std::int64_t lag_ms = -1;
  };

  void resolve(Table& table);
  [[nodiscard]] bool may_read(const Table& table);
  void read_rows(Table& table, const RowsEvent& event, Stamp& stamp, bool is_xa);

  const CaptureParts parts_;
  State& state_;
  TableTracker& tracker_;
  Snapshots& snapshots_;
  EventWriter& events_;
  CascadeWriter cascades_{parts_, tracker_, snapshots_, events_};
  std::map<std::string, Table, std::less<>> tables_;
  std::vector<std::pair<std::uint64_t, Table*>> mapped_;  // by table id, in this transaction
  std::array<Row, 2> rows_;
  std::array<cdc::Tuple, 2> values_;
};

}  // namespace sluice::mysql_cdc
