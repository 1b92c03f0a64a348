// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>

#include "columns/look_ahead.hpp"
#include "tables/definitions.hpp"

namespace sluice::mysql_cdc {

// Completes the table maps of a server without binlog_row_metadata = FULL, which lack names, keys and labels. It lasts for one connection.
//
// The columns come from TableState::shape, which follows the logged statements. A table without a shape takes those of the catalog if no
// statement in the unread log changes them. Otherwise its rows are not decoded, and neither are those near an unlogged migration.
//
// Finding an ENUM or SET label with an emoji or a question mark can scan the table.
class ColumnHistory {
 public:
  ColumnHistory(Server& server, const Selection& selection, Definitions& definitions, const State& state)
      : server_(server), selection_(selection), definitions_(definitions), state_(state) {}

  void begin_transaction(const Bookmark& begin);
  // Call for each effect of a logged statement.
  void forget(const Effect& effect);
  // Parses the definition of a table map in the current transaction. Throws Undecodable, also if the columns are uncertain.
  [[nodiscard]] TableMap parse(const TableName& name, std::uint64_t table_id, std::string_view definition);
  // The tables whose rows have had a label that could not be confirmed, since the last call.
  [[nodiscard]] std::set<TableName> take_unconfirmed() { return std::exchange(unconfirmed_, {}); }

 private:
  using Label = std::pair<std::string, std::size_t>;  // a column, and an index in its labels
  struct Lookup {
    std::uint64_t table_id = 0;  // the server gives a table a new one after each migration, logged or not
    Columns catalog = {};
    Location end = {};         // of the log, just after the catalog was read
    bool is_current = false;   // no statement before `end` changes the table
    bool is_unlogged = false;  // no statement explains why the catalog differs from the shape
    std::map<Label, std::string> labels = {};
  };

  [[nodiscard]] Lookup& look_up(const TableName& name, std::uint64_t table_id);
  [[nodiscard]] TableMap complete(const TableName& name, Lookup& lookup, std::string_view definition);
  [[nodiscard]] std::vector<KnownColumn> from_shape(const TableName& name, const Shape& shape, const Columns& catalog);
  [[nodiscard]] std::vector<KnownColumn> from_catalog(const Columns& catalog, std::size_t count);
  [[nodiscard]] std::string exact_label(const TableName& name, const Column& column, std::size_t index);

  Server& server_;
  const Selection& selection_;
  Definitions& definitions_;
  const State& state_;
  LookAhead look_ahead_{server_};
  Bookmark transaction_;
  std::map<TableName, Lookup> lookups_;
  std::set<std::pair<TableName, Label>> missing_labels_;  // in this transaction
  std::set<TableName> unconfirmed_;
};

}  // namespace sluice::mysql_cdc
