// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include <sluice/change/table_info.hpp>

#include "connectors/lib/cdc/row_json.hpp"
#include "connectors/lib/cdc/status_board.hpp"

namespace sluice::cdc {

// The database side of a OneTimeRead. It changes nothing at the server and reads tables in one snapshot.
//
// A RecordError concerns only the current table, and leaves the snapshot usable. After any other exception the view is unusable.
class SnapshotView {
 public:
  using Key = std::vector<std::string>;

  struct Table {
    std::string id;     // the quoted name, which is stored
    std::string label;  // as the status shows it
    std::string container = {};
    std::string name = {};
    std::uint64_t rows_estimate = 0;
    Problem problem = {};  // why it cannot be read
  };

  struct Listing {
    std::string scope = {};     // identifies the database and the topics; every table is read again when it changes
    std::int64_t position = 0;  // the commit position that an ordinary snapshot would have now
    std::vector<Table> tables = {};
    StatusBoard::Conditions conditions = {};  // about the settings
    std::string snapshot = {};                // from begin(); two snapshots have the same rows if this is equal and not empty
  };

  struct Layout {
    RowJson rows;
    std::string topic;             // empty for the connector's own topic
    TableInfo info;                // an empty `origin` gets a random one
    std::string source;            // the value of Change::source
    std::vector<std::size_t> key;  // the columns by which the rows are ordered; empty if a read cannot continue after a row
    std::uint64_t order = 0;       // changes whenever a stored key may no longer divide the rows in the same way
  };

  SnapshotView() = default;
  SnapshotView(const SnapshotView&) = delete;
  SnapshotView& operator=(const SnapshotView&) = delete;
  virtual ~SnapshotView() = default;

  [[nodiscard]] virtual Listing list() = 0;
  // Locks the tables with these ids against migrations, starts the snapshot and lists the tables again. Call it once, after list().
  [[nodiscard]] virtual Listing begin(const std::set<std::string>& ids) = 0;
  // Announces the indexes that select() will get, in their order. Only the first table can be opened after a key.
  virtual void expect(const std::deque<std::size_t>& /*tables*/) {}
  // Makes the table at this index of begin()'s listing the current one. Its events have the given position and time.
  [[nodiscard]] virtual Layout select(std::size_t table, std::int64_t commit, std::int64_t time_us) = 0;
  // Whether the rows after the next open() may have typed cells.
  virtual void allow_typed_cells(bool /*is_allowed*/) {}
  // Starts to read the current table. An empty key is its start.
  virtual void open(const Key& after) = 0;
  // Returns false after the last row. The values are valid until the next call.
  [[nodiscard]] virtual bool next(Tuple& row) = 0;
};

}  // namespace sluice::cdc
