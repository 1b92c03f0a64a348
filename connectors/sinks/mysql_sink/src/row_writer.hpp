// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sluice/change_event.hpp>

#include "table.hpp"

namespace sluice::mysql_sink {

struct RowChange {
  ChangeOperation operation = ChangeOperation::kInsert;
  const Table* table = nullptr;
  std::vector<Cell> values;
  std::vector<Cell> match;  // the row's key, or the whole old row
  bool match_whole_row = false;
};

// Turns changes into statements. Consecutive inserts or upserts of the same columns share one statement.
class RowWriter {
 public:
  explicit RowWriter(Connection& sql) : sql_(sql) {}

  void write(const RowChange& change);
  void flush();
  void discard() { statement_.clear(); }

 private:
  void insert(const RowChange& change);
  void begin_insert(const RowChange& change);
  void append_where(const RowChange& change, std::string& statement) const;

  Connection& sql_;
  std::string statement_;  // the pending INSERT
  std::string suffix_;
  RowChange shape_;  // its first row; only the columns stay valid
  std::string row_;
};

}  // namespace sluice::mysql_sink
