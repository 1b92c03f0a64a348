// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <unordered_map>
#include <vector>

#include "copy_writer.hpp"

namespace sluice::postgres {

// Sends rows in order without waiting for each: as pipelined prepared statements, and with COPY once many inserts of one shape follow
// each other. Errors surface in a later write or in finish.
class RowWriter {
 public:
  struct BinaryParameter {
    Oid type = 0;
    std::string bytes;
  };

  RowWriter(Connection& sql, ParallelCopy& parallel) : sql_(sql), copy_(sql, parallel) {}

  // With `needs_row`, a statement that finds no row is an error. If the statement has a locator and scans, finish increments `scans`.
  void write(const Statement& statement, const Tuple& row, bool may_copy, bool needs_row, std::size_t* scans = nullptr);
  // Many inserts with this statement follow, so COPY begins with the first.
  void expect_run(const Statement& statement);
  // Sends a statement whose parameters are in binary format. It is an error if it finds fewer rows than `rows_needed`.
  void write_set(const std::string& statement, const std::vector<BinaryParameter>& parameters, std::size_t rows_needed);
  // Waits for everything written. The connection then takes ordinary queries again, even if a row failed.
  void finish();
  // Makes the connection take queries again. They may throw the error of an earlier row.
  void end_copy();
  // The run of inserts with this statement may well be short, as in a snapshot of small tables. COPY begins later.
  void doubt_run(const Statement& statement) { doubted_ = &statement; }
  // Call after end_copy, before any statement is destroyed.
  void forget_statements();

 private:
  enum class Mode : std::uint8_t { kIdle, kPipeline, kCopy };
  struct Command {
    std::size_t rows_needed = 0;
    std::size_t* scans = nullptr;
  };

  void enter_pipeline();
  void send_prepared(const Statement& statement, const Tuple& row, Command command);
  [[nodiscard]] Connection::Receiver receiver(Command command);

  Connection& sql_;
  Mode mode_ = Mode::kIdle;
  const Statement* run_ = nullptr;  // the statement of the current run of inserts
  std::size_t run_length_ = 0;
  std::unordered_map<const Statement*, std::string> prepared_;
  const Statement* doubted_ = nullptr;
  std::size_t prepared_count_ = 0;  // includes the forgotten statements, which the server still has
  bool counts_rows_ = false;        // in a result that finish has yet to check
  bool is_row_missing_ = false;
  CopyWriter copy_;
  std::vector<std::string> values_;
  std::vector<const char*> pointers_;
};

}  // namespace sluice::postgres
