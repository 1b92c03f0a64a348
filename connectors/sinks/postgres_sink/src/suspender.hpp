// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include "connectors/lib/postgres/connection.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::postgres {

// Disables the triggers, rules and forced row security of a mirrored table, and drops its foreign keys, if they would act on the session's
// writes. The same transaction records them in sql::kSuspendedTable, from which SuspendedObjects restores them. Table names are quoted.
//
// Disabling them in each transaction would need no record. But its lock would cancel autovacuum and block CREATE INDEX CONCURRENTLY, and an
// owner cannot disable a foreign key.
class Suspender {
 public:
  // An expression on the pg_class row `c`. Its text changes with the objects that act on the session's writes to that table.
  [[nodiscard]] static std::string fingerprint_sql();

  Suspender(Connection& sql, const Context& context, bool warns_of_keys) : sql_(sql), context_(context), warns_of_keys_(warns_of_keys) {}

  // Warns about the objects that the user may not suspend, and notes whether there are others.
  void examine(const sql::TargetName& target, const std::string& table, std::string_view fingerprint);
  [[nodiscard]] bool is_due(const sql::TargetName& target) const { return due_.contains(target); }
  // Whether any object acts on the writes to the table.
  [[nodiscard]] bool has_active_objects(const sql::TargetName& target) const;
  // The key of a table that the sink does not write stays, unless `empties` says that the transaction removes all rows that it refers to.
  void suspend(const sql::TargetName& target, const std::string& table, bool empties);
  // Takes over the records that another connector has left for the table.
  void adopt(const std::string& table);

  // Updates the connector's status after a change, and now and then while something is suspended. Runs outside a transaction.
  void show();
  [[nodiscard]] bool has_suspended() const { return has_suspended_; }

 private:
  [[nodiscard]] Rows plan(const std::string& table, bool empties);
  void warn(const sql::TargetName& target, std::string_view object);

  Connection& sql_;
  const Context& context_;
  bool warns_of_keys_;
  std::map<sql::TargetName, std::string> fingerprints_;  // as last examined
  std::set<sql::TargetName> due_;
  bool has_suspended_ = false;
  std::uint64_t next_show_ns_ = 0;
};

}  // namespace sluice::postgres
