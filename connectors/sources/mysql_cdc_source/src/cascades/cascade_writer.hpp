// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cascades/planner.hpp"
#include "snapshot/snapshots.hpp"

namespace sluice::mysql_cdc {

// Sends the cascades of a logged row as bulk changes. A table whose change cannot be sent exactly is left to the setting `cascades`.
//
// A change cannot be sent exactly in these cases:
//
// The cascade passes through an intermediate table without whole_transactions, or through one that is not captured, is held, or is in a
// snapshot or an unfinished swap. The parent is not captured and has an unread migration, without binlog_row_metadata = FULL. A column of
// the foreign key is excluded, or the parent is excluded and its key is not an integer.
//
// A text key has a trailing space. Without a _bin collation, the same goes for a character outside printable ASCII, and for the collation
// of one language. The table has had no snapshot since it got a text key or mirror_protocol = 3. The key is a floating-point number, or an
// update would change a generated column or copy between CHAR and VARCHAR.
//
// Deletes cascade in a cycle of several keys, two actions compete for one column, or one row starts more than 500 chains of keys. The
// table's snapshot is running, and the table references itself or the action changes its primary key; without a rate limit, a table of up
// to a million rows is then read in one statement.
class CascadeWriter {
 public:
  // A logged delete or update.
  struct Cause {
    const TableName& table;
    const Columns& columns;
    const Row& before;
    const Row* after;  // null for a delete
    bool is_xa;
  };

  CascadeWriter(const CaptureParts& parts, TableTracker& tracker, Snapshots& snapshots, EventWriter& events)
      : parts_(parts), state_(parts.progress.state), tracker_(tracker), snapshots_(snapshots), events_(events) {}

  // The bulk changes take indexes from `first_index` up to two below the stamp's. Returns whether there were any.
  bool write(const Cause& cause, std::int64_t first_index, const Stamp& stamp);
  // For rows that cannot be decoded.
  void write_unknown(const TableName& table, bool deletes, bool is_xa);

 private:
  using Steps = std::vector<CascadeStep>;

  [[nodiscard]] const Steps& delete_steps(const TableName& table);
  [[nodiscard]] Steps update_steps(const Cause& cause);
  [[nodiscard]] bool can_act(const CascadeStep& step, const Cause& cause);
  void fall_back(const TableName& table, const TableName& origin, bool is_xa);
  [[nodiscard]] bool send(const CascadeStep& step, const Cause& cause, const Stamp& stamp);

  // These return false if the result would not be exact.
  [[nodiscard]] bool add_terms(const CascadeStep& step, const Cause& cause, cdc::BulkChange& change);
  [[nodiscard]] bool add_reference(const CascadeStep::Link& link, const CascadeStep& step, const Cause& cause, cdc::BulkChange& change);
  [[nodiscard]] bool add_values(const CascadeStep& step, const Cause& cause, cdc::BulkChange& change);

  // The key with the catalog's facts, or null.
  [[nodiscard]] const ForeignKey* confirmed(const ForeignKey& key);
  [[nodiscard]] std::optional<Spelling> spelling(const TableName& table, const std::string& column, ForeignKey::Match match);
  // Null unless the table is captured, and consumers have the columns that it has now.
  [[nodiscard]] Layout* layout(const TableName& table);
  [[nodiscard]] bool is_excluded(const TableName& table, const std::string& column) const;

  const CaptureParts parts_;
  State& state_;
  TableTracker& tracker_;
  Snapshots& snapshots_;
  EventWriter& events_;
  std::map<TableName, Steps> delete_steps_;
  std::uint64_t graph_revision_ = 0;
  std::map<TableName, std::optional<Layout>> layouts_;
  std::uint64_t layouts_revision_ = 0;
};

}  // namespace sluice::mysql_cdc
