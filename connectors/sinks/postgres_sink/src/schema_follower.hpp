// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "target_table.hpp"

namespace sluice::postgres {

// Carries out MirrorTarget::follow for one table. Columns are tracked by attnum on both sides.
class SchemaFollower {
 public:
  SchemaFollower(Connection& sql, const SinkConfig& config, const sql::SchemaChange& change);

  // Returns why existing rows now lack values, or an empty text.
  [[nodiscard]] std::string run();

 private:
  using Tracked = sql::TrackedColumn;
  struct Attribute {
    std::int64_t number = 0;
    std::string type;
    Oid base_type = 0;  // without domains and arrays
    int modifier = -1;
    bool generated = false;
    bool identity = false;
    std::string collation = {};  // quoted; empty if it is the type's default
  };

  [[nodiscard]] bool load();
  void create();
  void drop_columns();
  void rename_columns();
  void match_other_case(Tracked& column);
  void shorten_names();
  void add_columns();
  void add_column(const Tracked& column, const std::string& type);
  void follow_expression(const Tracked& column);
  void retype_column(const Tracked& column);
  // Changes the type, and keeps the column's attributes and views. `reason` explains a hold.
  void change_type(const std::string& name, const std::string& type, const std::string& action, const std::string& reason);
  void follow_key();
  [[nodiscard]] const Tracked* previous(const Tracked& column) const;
  // The present name of the target column that held this source column. Empty if there is none.
  [[nodiscard]] std::string name_at_target(const Tracked& previous) const;
  void alter(const std::string& action);
  // Tries `action` on the rows. If they do not fit and a snapshot follows, deletes them and runs `action_when_empty`.
  void alter_or_empty(const std::string& action, const std::string& action_when_empty);
  [[noreturn]] void demand(const std::string& reason, const std::string& action) const;

  Connection& sql_;
  const SinkConfig& config_;
  const sql::SchemaChange& change_;
  const std::string table_;
  std::vector<Tracked> before_;
  std::map<std::string, Attribute> attributes_;
  std::string own_rows_;
  bool is_table_ = true;
  std::string lost_;
};

}  // namespace sluice::postgres
