// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"
#include "connectors/lib/sql/load_target.hpp"

namespace sluice::postgres {

// The records that Suspender has left in sql::kSuspendedTable: the connector's own, and those of connectors that have no state any more.
// The functions run outside a transaction. Each object changes in one transaction with its record, so any call can be repeated.
class SuspendedObjects {
 public:
  using Problems = std::vector<sql::LoadTarget::Problem>;

  SuspendedObjects(Connection& sql, const Context& context) : sql_(sql), context_(context) {}

  // Reads no table. A foreign key comes back NOT VALID, and that of a partitioned table only on its leaves.
  [[nodiscard]] Problems restore();
  // Validates the keys that were valid, and joins those of partitions. Statements that are running at the deadline are cancelled.
  [[nodiscard]] Problems validate(std::uint64_t deadline_ns = SLUICE_NO_DEADLINE);
  // Such as "2 foreign keys, 1 trigger". Empty if nothing is suspended.
  [[nodiscard]] std::string summary();

  // A transaction that runs this statement is not overtaken by restore.
  [[nodiscard]] static std::string guard_sql(const Context& context);

 private:
  struct Object;

  [[nodiscard]] std::vector<Object> list();
  [[nodiscard]] std::string selection();
  // Returns the server's error, or an empty text.
  [[nodiscard]] std::string attempt(const std::string& statements);

  Connection& sql_;
  const Context& context_;
};

inline constexpr const char* kHasSuspendedTable = "SELECT has_table_privilege(to_regclass('sluice_suspended'), 'DELETE')";
// False also if the user may not use the table.
[[nodiscard]] bool has_suspended_table(Connection& sql);
// An expression for "FOREIGN KEY (a) REFERENCES t(b)". The arguments are expressions for the OIDs and the arrays of column numbers.
[[nodiscard]] std::string foreign_key_head_sql(std::string_view table, std::string_view columns, std::string_view parent,
                                               std::string_view parent_columns);

}  // namespace sluice::postgres
