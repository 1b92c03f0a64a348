// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include "change_writer.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "ddl_connection.hpp"

namespace sluice::mysql_sink {

// The staging tables of reloads. A table is dropped after the commit that ends its reload. Until then a row in kHeldTable names it, so
// that a crash leaves none behind.
class Staging {
 public:
  Staging(Connection& sql, DdlConnection& ddl, ChangeWriter& writer, const Context& context)
      : sql_(sql), ddl_(ddl), writer_(writer), context_(context) {}

  void start_transaction() { checked_.clear(); }
  // Call when another worker may have altered the staging tables.
  void forget() { followed_.clear(); }
  // No rows may be buffered for these three.
  void begin(const sql::TrackedTable& tracked);
  void finish(const sql::TrackedTable& tracked);
  void drop(const sql::TargetName& target);
  // Adds the derived columns that the target has and the staging table lacks.
  void add_derived(const sql::TrackedTable& tracked, const Table& live);
  // The values must fit the target itself.
  void write(const sql::TargetName& target, RowChange& change);
  // Drops the tables of finished reloads. Runs outside a transaction.
  void clean_up();

 private:
  // Gives the staging table the types that the target has now. Invalidates references to tables.
  void follow(const sql::TargetName& target);
  void alter_like(const Table& live, const sql::TargetName& target);
  [[nodiscard]] std::string where_note(const std::string& table) const;

  Connection& sql_;
  DdlConnection& ddl_;
  ChangeWriter& writer_;
  const Context& context_;
  std::set<std::string> checked_;                // the targets that follow has seen in this transaction
  std::map<std::string, std::string> followed_;  // by target: its columns when the staging table last had their types
  bool may_have_notes_ = true;
};

}  // namespace sluice::mysql_sink
