// SPDX-License-Identifier: Apache-2.0
#include "ddl_connection.hpp"

#include <chrono>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include "connectors/lib/mysql/read_ahead.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::mysql_sink {

void DdlConnection::end_transaction() {
  first_uses_.clear();
  if (!sql_) return;
  sql_.reset();
  session_.query(fmt::format("SET wait_timeout = {}", mysql::kIdleSeconds));
}

void DdlConnection::require_first_use(const std::string& table) {
  if (!is_first_use(table)) throw sql::CommitFirst();
}

std::optional<TableState> DdlConnection::acquire(const std::string& table) {
  require_first_use(table);
  const std::uint64_t name = cdc::Fingerprint().add(settings_.database).add(table).value();
  mysql::Statements queries = TableState::queries(connection(), table);
  queries.insert(queries.begin(), fmt::format("SELECT GET_LOCK('sluice_{:x}', {})", name, lock_wait_seconds_));
  const mysql::ReadAhead ahead(connection(), queries);
  if (query(queries.front()).at(0).at(0) != "1") {
    throw ConnectorError("mysql.setup", fmt::format("another connection is altering table {}", quote_name(table)),
                         {.hint = "Wait until it has finished."});
  }
  return TableState::read(connection(), table);
}

Connection& DdlConnection::connection() {
  if (!sql_) {
    // Each connection is idle while the other works.
    const auto idle = std::chrono::ceil<std::chrono::seconds>(settings_.timeout).count() + mysql::kIdleSeconds;
    sql_.emplace(settings_, context_);
    sql_->query(fmt::format("SET foreign_key_checks = 0, wait_timeout = {0}, lock_wait_timeout = {1}, innodb_lock_wait_timeout = {1}", idle,
                            lock_wait_seconds_));
    session_.query(fmt::format("SET wait_timeout = {}", idle));
  }
  return *sql_;
}

}  // namespace sluice::mysql_sink
