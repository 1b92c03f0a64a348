// SPDX-License-Identifier: Apache-2.0
#include "row_writer.hpp"

#include <cstdlib>
#include <cstring>
#include <utility>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::size_t kRunBeforeCopy = 16;  // COPY costs two round trips
constexpr std::size_t kCopyChunkBytes = 16'384;

// Returns the length of a prefix without backslashes and control characters. It tests eight bytes at a time.
std::size_t skip_plain_words(std::string_view text) {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof(word) <= text.size(); at += sizeof(word)) {
    std::memcpy(&word, text.data() + at, sizeof(word));
    // A subtraction sets the high bit of a byte that is smaller than its operand.
    if ((((word - (kOnes * ' ')) | ((word ^ (kOnes * '\\')) - kOnes)) & ~word & (kOnes * 0x80)) != 0) break;
  }
  return at;
}

}  // namespace

void RowWriter::write(const Statement& statement, const Tuple& row, bool may_copy, bool needs_row) {
  if (!may_copy || &statement != run_ || statement.copy_sql().empty()) {
    if (mode_ == Mode::kCopy) finish();
    run_ = &statement;
    run_length_ = 0;
  }
  if (++run_length_ <= kRunBeforeCopy) {
    send_prepared(statement, row, needs_row);
    return;
  }
  if (mode_ != Mode::kCopy) {
    finish();
    sql_.query(statement.copy_sql());
    mode_ = Mode::kCopy;
  }
  append_copy_row(row);
  if (copy_data_.size() >= kCopyChunkBytes) send_copy_data();
}

void RowWriter::write_set(const std::string& statement, const std::vector<std::string>& parameters, std::size_t rows_needed) {
  run_ = nullptr;
  enter_pipeline();
  std::vector<int> sizes;
  pointers_.clear();
  for (const std::string& parameter : parameters) {
    pointers_.push_back(parameter.data());
    sizes.push_back(static_cast<int>(parameter.size()));
  }
  const std::vector<int> binary(parameters.size(), 1);
  sql_.require(PQsendQueryParams(sql_.get(), statement.c_str(), static_cast<int>(sizes.size()), nullptr, pointers_.data(), sizes.data(),
                                 binary.data(), 0) == 1);
  rows_needed_.push_back(rows_needed);
  sql_.flush();
}

void RowWriter::enter_pipeline() {
  if (mode_ == Mode::kCopy) finish();
  if (mode_ == Mode::kIdle) sql_.require(PQenterPipelineMode(sql_.get()) == 1);
  mode_ = Mode::kPipeline;
}

void RowWriter::send_prepared(const Statement& statement, const Tuple& row, bool needs_row) {
  enter_pipeline();
  std::string& name = prepared_[&statement];
  if (name.empty()) {
    name = fmt::format("s{}", prepared_.size());
    sql_.require(PQsendPrepare(sql_.get(), name.c_str(), statement.sql().c_str(), 0, nullptr) == 1);
    rows_needed_.push_back(0);
  }
  values_.resize(row.size());
  pointers_.resize(row.size());
  for (std::size_t i = 0; i < row.size(); ++i)
    pointers_[i] = row[i].kind == Cell::Kind::kText ? values_[i].assign(row[i].text).c_str() : nullptr;
  sql_.require(PQsendQueryPrepared(sql_.get(), name.c_str(), static_cast<int>(row.size()), pointers_.data(), nullptr, nullptr, 0) == 1);
  rows_needed_.push_back(needs_row ? 1 : 0);
}

void RowWriter::append_copy_row(const Tuple& row) {
  for (const Cell& cell : row) {
    if (cell.kind != Cell::Kind::kText) copy_data_ += "\\N";
    std::size_t start = 0;
    for (std::size_t i = skip_plain_words(cell.text); i < cell.text.size(); ++i) {
      const char c = cell.text[i];
      if (c != '\\' && c != '\t' && c != '\n' && c != '\r') continue;
      copy_data_.append(cell.text.substr(start, i - start)).append(fmt::format("\\{:03o}", static_cast<int>(c)));
      start = i + 1;
    }
    copy_data_.append(cell.text.substr(start)).push_back('\t');
  }
  copy_data_.back() = '\n';
}

void RowWriter::send_copy_data() {
  sql_.require(PQputCopyData(sql_.get(), copy_data_.data(), static_cast<int>(copy_data_.size())) == 1);
  copy_data_.clear();
  sql_.flush();
}

void RowWriter::finish() {
  const Mode mode = std::exchange(mode_, Mode::kIdle);
  if (mode == Mode::kPipeline) finish_pipeline();
  if (mode != Mode::kCopy) return;
  send_copy_data();
  sql_.require(PQputCopyEnd(sql_.get(), nullptr) == 1);
  sql_.finish();
}

void RowWriter::finish_pipeline() {
  sql_.require(PQpipelineSync(sql_.get()) == 1);
  sql_.flush();
  Rows error;
  bool row_missing = false;
  for (const std::size_t needed : std::exchange(rows_needed_, {})) {
    Rows result = sql_.next_result();
    sql_.require(result && !sql_.next_result());
    if (needed > 0 && std::strtoull(PQcmdTuples(result.get()), nullptr, 10) < needed) row_missing = true;
    if (!error && result.status() == PGRES_FATAL_ERROR) error = std::move(result);
  }
  sql_.require(sql_.next_result().status() == PGRES_PIPELINE_SYNC && PQexitPipelineMode(sql_.get()) == 1);
  error.check();
  if (row_missing) reject_record("the row that this event changes is not in the target table");
}

Rows RowWriter::query_prepared(const char* constant_sql, const std::string& parameter) {
  finish();
  if (!prepared_queries_.contains(constant_sql)) {
    const std::string name = fmt::format("q{}", prepared_queries_.size());
    sql_.require(PQsendPrepare(sql_.get(), name.c_str(), constant_sql, 0, nullptr) == 1);
    sql_.finish();
    prepared_queries_[constant_sql] = name;
  }
  const char* const value = parameter.c_str();
  sql_.require(PQsendQueryPrepared(sql_.get(), prepared_queries_[constant_sql].c_str(), 1, &value, nullptr, nullptr, 0) == 1);
  return sql_.finish();
}

void RowWriter::forget_statements() {
  sql_.query("DEALLOCATE ALL");
  prepared_.clear();
  prepared_queries_.clear();
  run_ = nullptr;
}

}  // namespace sluice::postgres
