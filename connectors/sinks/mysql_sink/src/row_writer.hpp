// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "value.hpp"

namespace sluice::mysql_sink {

// Turns changes into statements, and sends them together and in order. Consecutive inserts or upserts of the same columns share one
// statement. The transaction must be rolled back after an error.
class RowWriter {
 public:
  RowWriter(Connection& sql, const sql::LoadSettings& load) : sql_(sql), load_(load) {}

  // Every field of `change` must have its column. With an `exact_collation`, keys in any other collation match only if their bytes do.
  void write(const Table& table, const RowChange& change, bool has_database_text, std::string_view exact_collation);
  // Buffers any other statement of the transaction.
  void execute(const std::string& statement);
  void flush();
  // Like flush, and sends these statements in the same request. They must not commit, because a row may yet turn out to be missing.
  std::vector<Connection::Result> flush_with(const mysql::Statements& further);
  // Like flush, and commits in the same request if no result needs a check.
  void commit();
  void discard();
  // Until the commit, full requests are sent without waiting for their results. After an error, the connection must be closed.
  void run_ahead();

 private:
  struct Pending {
    std::string statement = {};
    const Table* table = nullptr;
    Table::Key key = {};     // of an upsert
    bool needs_row = false;  // matching none is an error
    // If the query `probe` finds no row, `fallback` replaces the statement.
    std::string probe = {};
    std::string fallback = {};
  };

  void insert(const Table& table, const RowChange& change);
  void begin_insert(const Table& table, const RowChange& change);
  void end_insert();
  void update_or_insert(const Table& table, const RowChange& change);
  void add(Pending pending);
  [[nodiscard]] bool needs_results() const;
  void send_pending();
  void choose_fallbacks(std::vector<Pending>& pending);
  void check(const Pending& sent, const Connection::Result& result) const;
  void format_row(const RowChange& change);
  [[nodiscard]] std::string update_of(const Table& table, const RowChange& change) const;
  [[nodiscard]] std::string where_clause(const Table& table, const RowChange& change) const;
  [[nodiscard]] std::string upsert_clause(const Table& table, const RowChange& change) const;
  [[nodiscard]] bool compares_bytes(const Table& table, const Column& column) const;
  [[nodiscard]] std::string same_key_guard(const Table& table, const std::vector<Field>& key) const;
  [[noreturn]] void reject_collision(const Pending& sent) const;

  Connection& sql_;
  const sql::LoadSettings& load_;
  std::vector<Pending> pending_;
  std::size_t pending_bytes_ = 0;
  Pending insert_;  // follows pending_, and can take more rows
  std::string suffix_;
  RowChange shape_;  // its first row; only the columns stay valid
  std::string row_;
  bool runs_ahead_ = false;
  bool suspends_autocommit_ = false;  // while it runs ahead
  bool has_database_text_ = false;    // of the current change
  std::string_view exact_collation_;
};

}  // namespace sluice::mysql_sink
