// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "column_attributes.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "settings.hpp"
#include "value.hpp"

namespace sluice::mysql_sink {

// Compares an existing table with the source's columns, and lists the clauses of the one ALTER TABLE that makes it follow them.
// Columns have no identifiers in MySQL, so they are found by name and position. The constructor runs no statement.
class SchemaPlan {
 public:
  struct Options {
    std::string_view collation = {};
    bool narrow_rows = false;                                // see map_types
    bool discards_values = false;                            // a retyped column is dropped and added
    std::set<std::string> invalid_defaults = {};             // the columns whose new type cannot store their default
    std::map<std::string, std::string> initial_values = {};  // literals, for the columns that may be added with one as their default
  };
  // A column that someone else has changed. Its values show whether it can be right.
  struct Doubt {
    std::string column;       // quoted
    bool has_values = false;  // as it should
  };

  // `before` replaces change.before. Throws ConnectorError with the needed migration if the sink may not make it.
  SchemaPlan(const Table& table, const Settings& settings, const sql::SchemaChange& change, const std::vector<sql::TrackedColumn>& before,
             Options options);

  // Empty if the table needs no change.
  [[nodiscard]] const std::string& clauses() const { return clauses_; }
  // Why existing rows lack values afterwards, or an empty text.
  [[nodiscard]] const std::string& lost() const { return lost_; }
  // Whether a column changes its type.
  [[nodiscard]] bool retypes() const { return retypes_; }
  // The columns that are added with their initial value as the default.
  [[nodiscard]] const std::vector<std::string>& filled() const { return filled_; }
  [[nodiscard]] const std::vector<Doubt>& doubts() const { return doubts_; }

 private:
  using Tracked = sql::TrackedColumn;
  using Definition = Table::Definition;

  [[nodiscard]] const Tracked* previous(const Tracked& column) const;
  [[nodiscard]] bool may_drop() const { return settings_.create_tables && settings_.drop_columns && !change_.shared; }
  // The target column that has the values of `old`, which the source now calls `column`.
  [[nodiscard]] const Definition* locate(const Tracked& old, const Tracked& column);
  void match_columns();
  void drop_columns();
  void add_column(const Tracked& column, const std::string& type);
  void change_column(const Tracked& column, const Definition& target, const std::string& type);
  [[nodiscard]] bool follows_type(const Tracked& column, const Definition& target, const std::string& type) const;
  void follow_key();
  // `reason` is the error if the sink may not make the change.
  void add_clause(const std::string& clause, bool allowed = true, const std::string& reason = {});

  const Table& table_;
  const Settings& settings_;
  const sql::SchemaChange& change_;
  const std::vector<Tracked>& before_;
  const Options options_;
  std::map<const Tracked*, const Definition*> targets_;  // of the columns of change_.after that have one
  std::set<const Definition*> claimed_;
  std::set<const Definition*> dropped_;
  std::string clauses_;
  std::string refusal_;
  bool refusal_loses_values_ = false;
  bool retypes_ = false;
  std::string lost_;
  std::vector<Doubt> doubts_;
  std::vector<std::string> filled_;
};

// The quoted names of the key columns, separated by commas.
[[nodiscard]] std::string key_list(const std::vector<sql::TrackedColumn>& columns);
// The columns with their mapped types, separated by commas.
[[nodiscard]] std::string column_list(const std::vector<sql::TrackedColumn>& columns, std::string_view collation, bool narrow_rows = false);
// Like define_type, but keeps the attributes of the existing column `target`. `collation` is for a column that has none yet.
[[nodiscard]] std::string redefine_type(const Table& table, const Table::Definition& target, const ColumnAttributes::Change& change,
                                        bool key, std::string_view collation);
// What follows the name in CREATE TABLE. `key` may be empty.
[[nodiscard]] std::string table_definition(std::string columns, std::string_view key);

}  // namespace sluice::mysql_sink
