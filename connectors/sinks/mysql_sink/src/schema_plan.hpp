// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include <sluice/mirror/column_plan.hpp>

#include "column_attributes.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "settings.hpp"
#include "type_map.hpp"
#include "value.hpp"

namespace sluice::mysql_sink {

// Whether InnoDB accepts the column under its reserved name, if it is NOT NULL.
[[nodiscard]] bool is_document_id(const sql::TrackedColumn& column);

// Writes the column plan for an existing table as the clauses of one ALTER TABLE. The constructor runs no statement.
//
// When a column's type changes at the source, the target column keeps its other attributes, and a type that the owner chose stays. A column
// that leaves the primary key loses NOT NULL and AUTO_INCREMENT. When the source drops NOT NULL, the owner must drop it at the target too.
//
// A name that the server does not accept, such as one above 64 characters, is shortened and ends with a checksum. A name that InnoDB
// reserves, such as DB_ROW_ID, gains an underscore, except for a MySQL source's FTS_DOC_ID.
class SchemaPlan {
 public:
  struct Options {
    std::string_view collation = {};
    TypeOptions types = {};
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
  // Whether a column changes its type, or is replaced by another of the same name.
  [[nodiscard]] bool retypes() const { return retypes_; }
  // The columns that are added with their initial value as the default.
  [[nodiscard]] const std::vector<std::string>& filled() const { return filled_; }
  [[nodiscard]] const std::vector<Doubt>& doubts() const { return doubts_; }

 private:
  using Tracked = sql::TrackedColumn;
  using Definition = Table::Definition;
  using Step = mirror::ColumnStep;

  void describe_source();
  void describe_originals();
  [[nodiscard]] mirror::FoundTable describe_target() const;
  [[nodiscard]] bool follows_type(const Step& step, bool follows) const;
  void write_step(const Step& step, const mirror::ColumnPlan& plan);
  void note_adoption(const Step& step);
  void add_column(const Step& step);
  void change_column(const Step& step);
  void change_key(const Step& step);
  // `reason` is the error if the sink may not make the change.
  void add_clause(const std::string& clause, bool allowed = true, const std::string& reason = {});

  const Table& table_;
  const Settings& settings_;
  const sql::SchemaChange& change_;
  const std::vector<Tracked>& before_;
  const Options options_;
  std::vector<mirror::PlanColumn> known_;
  std::vector<mirror::PlanColumn> wanted_;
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
[[nodiscard]] std::string column_list(const std::vector<sql::TrackedColumn>& columns, std::string_view collation, TypeOptions options);
// Like define_type, but keeps the attributes of the existing column `target`. `collation` is for a column that has none yet.
[[nodiscard]] std::string redefine_type(const Table& table, const Table::Definition& target, const ColumnAttributes::Change& change,
                                        bool key, std::string_view collation);
// What follows the name in CREATE TABLE. `key` may be empty.
[[nodiscard]] std::string table_definition(std::string columns, std::string_view key);

}  // namespace sluice::mysql_sink
