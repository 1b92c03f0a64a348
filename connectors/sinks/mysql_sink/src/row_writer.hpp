// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "value.hpp"

namespace sluice::mysql_sink {

// Turns changes into statements. Consecutive inserts or upserts of the same columns share one statement.
class RowWriter {
 public:
  RowWriter(Connection& sql, const sql::LoadSettings& load) : sql_(sql), load_(load) {}

  // Every field of `change` must have its column. With an `exact_collation`, keys in any other collation match only if their bytes do.
  void write(const Table& table, const RowChange& change, std::string_view exact_collation);
  void flush();
  void discard() { statement_.clear(); }

 private:
  void insert(const Table& table, const RowChange& change);
  void begin_insert(const Table& table, const RowChange& change);
  void append_where(const Table& table, const RowChange& change, std::string& statement) const;
  [[nodiscard]] bool compares_bytes(const Table& table, const Column& column) const;
  [[nodiscard]] std::string same_key_guard(const Table& table, const std::vector<Field>& key) const;
  [[noreturn]] void reject_collision() const;

  Connection& sql_;
  const sql::LoadSettings& load_;
  std::string statement_;  // the pending INSERT
  std::string suffix_;
  const Table* table_ = nullptr;
  RowChange shape_;  // its first row; only the columns stay valid
  std::string row_;
  std::string_view exact_collation_;
};

}  // namespace sluice::mysql_sink
