// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "settings.hpp"
#include "table_state.hpp"
#include "value.hpp"

namespace sluice::mysql_sink {

// A second connection for DDL, which would commit the session's transaction. That transaction keeps its locks meanwhile.
//
// DDL outlasts a rollback, so the records before it must not need the table's old definition when they are repeated. Only the first record
// of a transaction that uses a table may therefore alter it.
class DdlConnection {
 public:
  DdlConnection(Connection& session, const Settings& settings, const Context& context)
      : session_(session), settings_(settings), context_(context) {}

  // Closes the connection, which releases its locks, and forgets the tables.
  void end_transaction();
  [[nodiscard]] bool is_open() const { return sql_.has_value(); }
  void next_record() { ++record_; }
  void note_use(const std::string& table) { first_uses_.try_emplace(table, record_); }
  void set_lock_wait(int seconds) { lock_wait_seconds_ = seconds; }

  [[nodiscard]] bool is_first_use(const std::string& table) { return first_uses_.try_emplace(table, record_).first->second == record_; }
  // Throws CommitFirst if an earlier record has used the table.
  void require_first_use(const std::string& table);
  // Call before altering a table. Includes require_first_use. Waits for the DDL of a killed instance, which the
  // server completes. Returns the table's state after that.
  std::optional<TableState> acquire(const std::string& table);
  // Also for reads that precede DDL, because a read in the session would block it.
  Connection::Rows query(const std::string& statement) { return connection().query(statement); }
  // For reading the definition of a table that may be altered next. MySQL keeps the lock of SHOW COLUMNS until the transaction ends.
  [[nodiscard]] Connection& catalog() { return session_.is_mariadb() ? session_ : connection(); }
  [[nodiscard]] Connection& connection();

 private:
  Connection& session_;
  const Settings& settings_;
  const Context& context_;
  std::optional<Connection> sql_;
  std::map<std::string, std::uint64_t> first_uses_;
  std::uint64_t record_ = 0;
  int lock_wait_seconds_ = 0;
};

}  // namespace sluice::mysql_sink
