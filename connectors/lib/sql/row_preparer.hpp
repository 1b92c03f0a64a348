// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connectors/lib/rows/describer.hpp"
#include "connectors/lib/sql/keyless_tables.hpp"
#include "connectors/lib/sql/record_decoder.hpp"
#include "connectors/lib/sql/stored_names.hpp"
#include "connectors/lib/sql/table_planner.hpp"
#include "connectors/lib/sql/whole_row.hpp"

namespace sluice::sql {

class Mirror;

// The tables of a database server.
class TableEditor {
 public:
  virtual ~TableEditor() = default;

  // Null if the table is missing and the sink may create it. The result is valid until the next call of adapt.
  [[nodiscard]] virtual const PlannedTable* find(const RowChange& change) = 0;
  // Makes the next call of find read the table again.
  virtual void reload(const RowChange& change) = 0;
  // Locks the table against other workers, reads it again, and carries out the planner's plan. It may throw RepeatTransaction.
  virtual void adapt(const RowChange& change, const rows::Description& row) = 0;
  // Whether the database keeps this name for a column of its own.
  [[nodiscard]] virtual bool is_reserved(const RowChange& change, std::string_view name) = 0;
  // Gives fields the names of existing columns that the server has spelled differently.
  virtual void match_names(RowChange& /*change*/) {}
};

// The rules of a sink with these settings. `released` has the database's own limits, and its choices before edition 3.
[[nodiscard]] PlanRules plan_rules(const SinkSettings& settings, PlanRules released, bool (*is_reserved)(std::string_view name));

// Takes a decoded row to its table: it finds the description, replaces impossible names, adds the key, orders a retry, and adapts
// the table.
class RowPreparer {
 public:
  struct Database {
    std::string_view setup_error;  // an error code
    StoredNames::Rule names;
    // Released tables of rows with their own description have the name that a column would get.
    bool renames_reserved_tables = false;
    bool plans_record_key = false;  // before edition 3 too, a key column gets its type from the record's key
  };

  RowPreparer(const Database& database, const SinkSettings& settings, const Context& context, RecordDecoder& decoder, Mirror& order,
              const TablePlanner& planner, TableEditor& tables)
      : database_(database), settings_(settings), context_(context), decoder_(decoder), order_(order), planner_(planner), tables_(tables) {}

  void start_transaction() { reloaded_.clear(); }
  // `change` is the decoder's last result. Returns false if it needs no statement. Throws RecordError and ConnectorError.
  [[nodiscard]] bool prepare(const Record& record, RowChange& change);
  // Of the last prepared row.
  [[nodiscard]] const rows::Description& description() const { return *row_; }

 private:
  [[nodiscard]] rows::Rules description_rules() const;
  void adapt_table(RowChange& change);
  void choose_upsert_key(const Record& record, RowChange& change);
  // Plans as if the row had only its first fields, and no key.
  void adapt_without_record_key(RowChange& change, std::size_t fields);
  // A null for each column that a whole row clears.
  [[nodiscard]] std::vector<Field> absent_fields(const RowChange& change);

  const Database database_;
  const SinkSettings& settings_;
  const Context& context_;
  RecordDecoder& decoder_;
  Mirror& order_;
  const TablePlanner& planner_;
  TableEditor& tables_;
  rows::Describer describer_{description_rules()};
  ReservedColumns reserved_;
  StoredNames names_;
  const rows::Description* row_ = nullptr;
  std::vector<std::string> key_;  // of the current row; a copy, because adapting the table would invalidate the names
  std::set<std::pair<std::string, std::string>> reloaded_;  // the schemas and tables of this transaction
  WholeRow whole_row_;
  std::vector<const Column*> present_;  // of the current row
  std::set<std::string> absent_names_;  // they outlive a table's definition
  JsonDocument constant_;
  const JsonValue null_ = constant_.parse("null");
  KeylessTables keyless_{context_, database_.setup_error, settings_.requires_keys()};
};

}  // namespace sluice::sql
