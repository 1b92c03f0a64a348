// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "binary_format.hpp"
#include "parallel_copy.hpp"
#include "statement.hpp"

namespace sluice::postgres {

// The text that the cell has in a record, or nothing for a null. It may point into `buffer`.
[[nodiscard]] std::optional<std::string_view> sent_text(const Cell& cell, std::string& buffer);

// Sends a run of inserts with COPY. The binary format saves the server's parsing. From the first row that has no binary form, the rest of
// the run is sent as text. Errors surface in a later write or in finish.
class CopyWriter {
 public:
  CopyWriter(Connection& sql, ParallelCopy& connections) : sql_(sql), connections_(connections) {}

  // All rows until finish must have the same statement.
  void write(const Statement& statement, const Tuple& row);
  // The connection then takes ordinary queries again, even if a row failed.
  void finish();

 private:
  enum class Format : std::uint8_t { kNone, kText, kBinary };

  void begin(const Statement& statement, Format format);
  // Returns false if a column cannot be sent in binary.
  [[nodiscard]] bool load_types(const Statement& statement);
  [[nodiscard]] BinaryType binary_type(Oid type);
  // Appends nothing if it returns false.
  [[nodiscard]] bool append_binary_row(const Tuple& row);
  // Appends the cells from `first` on that need no conversion. Returns the index of the next one.
  [[nodiscard]] std::size_t append_verbatim(const Tuple& row, std::size_t first);
  void append_text_row(const Tuple& row);
  void send();

  Connection& sql_;
  ParallelCopy& connections_;
  Format format_ = Format::kNone;
  std::vector<BinaryType> types_;
  std::vector<std::optional<blocks::Encoding>> verbatim_;  // for each type, the cells that already have its binary format
  std::string printed_;
  std::map<Oid, BinaryType> known_types_;
  std::string data_;
};

}  // namespace sluice::postgres
