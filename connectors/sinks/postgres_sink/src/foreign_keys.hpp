// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// Lets rows pass a foreign key when the session cannot turn foreign keys off and waiting would not help: the key's other table is held, or
// the table references itself. The transaction drops the key and adds it again as NOT VALID, so other sessions never see the table without
// it. A mark in the key's comment makes any later session validate it.
class ForeignKeys {
 public:
  ForeignKeys(Connection& sql, const Context& context) : sql_(sql), context_(context) {}

  void start_transaction();
  void note_violation(const SqlError& error);
  // Whether lift must run before the transaction writes this table. The name is quoted.
  [[nodiscard]] bool concerns(const std::string& table) const { return !violated_.empty() && !examined_.contains(table); }
  [[nodiscard]] bool has_violations() const { return !violated_.empty(); }
  void lift(const std::string& table, const std::function<void()>& before_ddl);
  // Runs before the commit.
  void restore(const std::function<void()>& before_ddl);
  void committed();
  // Runs outside a transaction. Validates the marked keys whose tables are current, and uses at most a twentieth of the time.
  void validate();

 private:
  Connection& sql_;
  const Context& context_;
  std::set<std::string> violated_;  // the referencing tables of the keys that have rejected a row
  std::uint64_t next_validation_ns_ = 0;

  // Of the current transaction.
  std::set<std::string> examined_;
  std::set<std::string> served_;  // the members of `violated_` that it has dealt with
  std::string restore_;
};

}  // namespace sluice::postgres
