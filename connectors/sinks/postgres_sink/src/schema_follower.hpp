// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include <sluice/mirror/column_plan.hpp>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "target_table.hpp"

namespace sluice::postgres {

// Carries out MirrorTarget::follow for one table. Columns are tracked by attnum on both sides.
//
// A column or a MySQL table whose name differs only in case is found too. A column that is renamed at the target keeps receiving its
// values, so the owner can migrate the target first. Indexes, views and grants survive a repeated snapshot and a change of a column's type.
// A column that would round the source's values is widened. If the existing rows do not fit a new type or primary key, the table is
// emptied, and a snapshot fills it again.
class SchemaFollower {
 public:
  // `expect_reads` runs when the creation of an ordinary table, or of its primary key, has been queued.
  SchemaFollower(Connection& sql, const SinkConfig& config, const sql::SchemaChange& change, std::function<void()> expect_reads);
  // Queues the reads of the table's definition.
  static void expect(Connection& sql, const std::string& table);

  // Returns why existing rows now lack values, or an empty text.
  [[nodiscard]] std::string run();

 private:
  using Tracked = sql::TrackedColumn;
  using Step = mirror::ColumnStep;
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
  // Follows a queued statement that changes only this table.
  void reload();
  // The result is valid until the next `load`.
  [[nodiscard]] std::string_view column_name(std::string_view source_name) const;
  void choose_names();
  [[nodiscard]] const std::string& type_of(const Tracked& column);
  // The type and the collation of a new column.
  [[nodiscard]] std::string definition_of(const Tracked& column);
  [[nodiscard]] bool rounds(const Tracked& column, const Attribute& target);
  // Whether the source has changed a MySQL type for which the target has the usual, narrower one.
  [[nodiscard]] bool outgrows_usual_type(const Step& step) const;
  [[nodiscard]] std::vector<mirror::PlanColumn> describe(const std::vector<Tracked>& columns);
  void load_keys();
  // The result is valid until the next call.
  [[nodiscard]] mirror::ColumnPlan plan();
  [[nodiscard]] Tracked& wanted_by(const Step& step) const {
    return change_.after.at(static_cast<std::size_t>(step.wanted - wanted_.data()));
  }
  void place_columns();
  void drop_column(const Step& step);
  void add_column(const Step& step);
  void follow_expression(const Tracked& column);
  void retype_column(const Step& step);
  // Changes the type, and keeps the column's attributes and views. `reason` explains a hold.
  void change_type(const std::string& name, const std::string& type, const std::string& action, const std::string& reason);
  void follow_key(const Step& step);
  [[nodiscard]] const Tracked* previous(const Tracked& column) const;
  void alter(const std::string& action);
  // Tries `action` on the rows. If they do not fit and a snapshot follows, deletes them and runs `action_when_empty`.
  void alter_or_empty(const std::string& action, const std::string& action_when_empty);
  [[noreturn]] void demand(const std::string& reason, const std::string& action) const;

  Connection& sql_;
  const SinkConfig& config_;
  const sql::SchemaChange& change_;
  const std::string table_;
  const std::function<void()> expect_reads_;
  std::vector<Tracked> before_;
  std::map<std::string, Attribute> attributes_;
  std::map<std::vector<std::string>, std::string> types_;
  std::set<std::int64_t> rounded_;  // the ids of the source's columns whose values the target would round
  std::vector<mirror::PlanColumn> known_;
  std::vector<mirror::PlanColumn> wanted_;
  mirror::FoundTable found_;
  std::string primary_key_;  // the name of its constraint
  std::string own_rows_;
  bool is_table_ = true;
  std::string lost_;
};

}  // namespace sluice::postgres
