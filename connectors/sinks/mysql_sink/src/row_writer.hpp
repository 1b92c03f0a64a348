// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "table.hpp"

namespace sluice::mysql_sink {

// Turns changes into statements. Consecutive inserts or upserts of the same columns share one statement.
class RowWriter {
 public:
  explicit RowWriter(Connection& sql) : sql_(sql) {}

  // Every field of `change` must have its column.
  void write(const Table& table, const RowChange& change);
  void flush();
  void discard() { statement_.clear(); }

 private:
  void insert(const Table& table, const RowChange& change);
  void begin_insert(const Table& table, const RowChange& change);
  void append_where(const RowChange& change, std::string& statement) const;

  Connection& sql_;
  std::string statement_;  // the pending INSERT
  std::string suffix_;
  const Table* table_ = nullptr;
  RowChange shape_;  // its first row; only the columns stay valid
  std::string row_;
};

}  // namespace sluice::mysql_sink
