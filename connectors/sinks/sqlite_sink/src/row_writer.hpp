// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/blocks/batch.hpp>
#include <sluice/values/decoder.hpp>
#include <sluice/values/misfit_report.hpp>

#include "connectors/lib/rows/describer.hpp"
#include "connectors/lib/sql/table_planner.hpp"
#include "connectors/lib/sql/whole_row.hpp"
#include "connectors/lib/tables/settings.hpp"
#include "tables.hpp"

namespace sluice::sqlite {

struct WriteRules {
  std::string table = {};
  std::string shown = {};  // in messages; it differs for a staging table
  bool upserts = false;
  std::vector<std::string> key = {};  // if empty, that of the table or of the description
  bool adds_key_columns = true;       // also to a table that has rows
  // A load infers no types.
  tables::TableSettings settings = {.create_tables = true, .native_types = true};
  bool is_load = false;                       // rejects a value of another type, instead of keeping its original
  bool has_users_types = false;               // a staging table with the types of a table that Sluice has not created
  std::vector<std::string> new_columns = {};  // whose types this load has chosen
};

// Writes plain rows into one table, during one transaction. A row's fault is a RecordError, and leaves no row behind.
class RowWriter final : private sql::PlannedTable {
 public:
  RowWriter(Database& database, const Context& context, values::MisfitReport& misfits, WriteRules rules);

  // The key columns of the record's row. Empty if it has none.
  [[nodiscard]] const std::vector<std::string>& key_of(const Record& record) {
    describe(record);
    return rules_.key;
  }
  void write(const Record& record);
  // The block must have plain rows and constant headers. `first` is one of them.
  void write(const Record& first, const BlockRows& rows);

 private:
  // Where one field goes.
  struct Slot {
    std::string field = {};
    values::Storage storage = {};
    bool is_key = false;
    bool is_ours = false;                      // Sluice chose the column's type
    bool is_earlier = false;                   // and did so for other input
    std::optional<std::size_t> original = {};  // in values_
    std::optional<Value> time_sample = {};     // of a timestamp column in a user's table; null if it has no value
  };

  void describe(const Record& record);
  void erase(const Record& tombstone);
  void write_object(JsonValue row, std::string_view json_nulls = {});
  void read_fields(JsonValue row);
  // Adapts the table, the slots and the statements to the fields of `change_`.
  void prepare();
  void define();
  void check_described_key();
  // Adds the columns that a whole row sets to null.
  void add_absent_columns(std::vector<std::string>& columns) const;
  // Returns false if the planner has no wider type for the value.
  [[nodiscard]] bool widen(const Slot& slot, JsonValue field);
  [[nodiscard]] const sql::Column* column(std::string_view name) const override;
  [[nodiscard]] const std::vector<std::string>& key_names() const override { return table_.key; }
  [[nodiscard]] Value sample_of(const std::string& column);
  [[nodiscard]] Type described_type(std::string_view field) const;
  // Returns false if it has changed the table, so that the row must be converted again.
  [[nodiscard]] bool convert(std::size_t at, JsonValue field);
  [[nodiscard]] values::Fit decode(const Slot& slot, JsonValue field);
  // Returns false if the cell needs `convert`.
  [[nodiscard]] bool convert_exactly(std::size_t at, const blocks::Cell& cell);
  void store();
  void execute(const Database::Statement& statement);
  [[noreturn]] void reject(const Slot& slot, JsonValue field) const;

  Database& database_;
  const Context& context_;
  values::MisfitReport& misfits_;
  WriteRules rules_;
  const sql::TablePlanner planner_;
  Definition table_;
  rows::Describer describer_{{.uses_closest_types = true}};
  const rows::Description* description_ = nullptr;  // of the current row
  std::vector<Slot> slots_;                         // empty until prepare
  std::vector<Value> values_;                       // of the slots, and then of the columns without a field
  sql::WholeRow whole_row_;
  std::vector<std::pair<std::size_t, values::Fit>> row_misfits_;
  sql::RowChange change_;  // only its values
  Database::Statement insert_;
  Database::Statement update_;  // tried first in an upsert
  JsonDocument document_;
  values::Decoder decoder_;
  values::Value decoded_;
};

}  // namespace sluice::sqlite
