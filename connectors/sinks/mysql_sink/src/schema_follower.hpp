// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "ddl_connection.hpp"
#include "schema_plan.hpp"
#include "table_state.hpp"

namespace sluice::mysql_sink {

// Carries out one MirrorTarget::follow with a single CREATE or ALTER. A repeated call gives the same result.
class SchemaFollower {
 public:
  SchemaFollower(Connection& sql, DdlConnection& ddl, const Settings& settings, std::string_view collation,
                 const sql::SchemaChange& change);

  // `state` is the table's. Returns why existing rows lack values, or an empty text.
  [[nodiscard]] std::string run(std::optional<TableState> state);

 private:
  // These return false if they need the DDL lock, or must be called again with changed options.
  [[nodiscard]] bool create();
  [[nodiscard]] bool alter(const TableState& state);
  [[nodiscard]] bool execute(const std::string& statement, std::string comment);

  void use_stored_names();
  void note_filled(const SchemaPlan& plan);
  [[nodiscard]] std::string drop_lookup_indexes();
  [[nodiscard]] std::string find_loss(const TableState& state, const SchemaPlan& plan);
  [[nodiscard]] bool has_row(const std::string& condition);

  Connection& sql_;
  DdlConnection& ddl_;
  const Settings& settings_;
  const sql::SchemaChange& given_;
  // The part of it that SchemaPlan needs, with the names that the columns have at the target.
  std::vector<sql::TrackedColumn> before_ = given_.before;
  std::vector<sql::TrackedColumn> after_ = given_.after;
  const sql::SchemaChange change_{
      .target = given_.target, .before = before_, .after = after_, .refills = given_.refills, .shared = given_.shared};
  const std::string table_;  // quoted
  std::optional<TableState> state_;
  DdlNote note_;
  SchemaPlan::Options options_;
  bool locked_ = false;
  bool emptied_ = false;
  std::string lost_;
};

}  // namespace sluice::mysql_sink
