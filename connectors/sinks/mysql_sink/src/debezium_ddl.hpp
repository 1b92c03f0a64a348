// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "change_writer.hpp"

namespace sluice::mysql_sink {

// Creates the tables and columns that Debezium's events need. It only adds, so earlier records still fit when they are repeated.
class DebeziumDdl {
 public:
  DebeziumDdl(Connection& sql, const Settings& settings, ChangeWriter& writer) : sql_(sql), settings_(settings), writer_(writer) {}

  [[nodiscard]] bool exists(const std::string& table);
  // DDL would commit the transaction. If the table needs any, this rolls back, runs it, and throws sql::RepeatTransaction.
  void adapt(const std::string& table, const RowChange& change);

 private:
  Connection& sql_;
  const Settings& settings_;
  ChangeWriter& writer_;
  std::set<std::string> existing_;
};

}  // namespace sluice::mysql_sink
