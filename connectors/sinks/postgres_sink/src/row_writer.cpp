// SPDX-License-Identifier: Apache-2.0
#include "row_writer.hpp"

#include <utility>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::size_t kRunBeforeCopy = 16;  // COPY costs two round trips
constexpr std::size_t kCopyChunkBytes = 16'384;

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

void RowWriter::send_prepared(const Statement& statement, const Tuple& row, bool needs_row) {
  if (mode_ == Mode::kIdle) sql_.require(PQenterPipelineMode(sql_.get()) == 1);
  mode_ = Mode::kPipeline;
  std::string& name = prepared_[&statement];
  if (name.empty()) {
    name = fmt::format("s{}", prepared_.size());
    sql_.require(PQsendPrepare(sql_.get(), name.c_str(), statement.sql().c_str(), 0, nullptr) == 1);
    needs_row_.push_back(false);
  }
  values_.resize(row.size());
  pointers_.resize(row.size());
  for (std::size_t i = 0; i < row.size(); ++i)
    pointers_[i] = row[i].kind == Cell::Kind::kText ? values_[i].assign(row[i].text).c_str() : nullptr;
  sql_.require(PQsendQueryPrepared(sql_.get(), name.c_str(), static_cast<int>(row.size()), pointers_.data(), nullptr, nullptr, 0) == 1);
  needs_row_.push_back(needs_row);
}

void RowWriter::append_copy_row(const Tuple& row) {
  for (const Cell& cell : row) {
    if (cell.kind != Cell::Kind::kText) copy_data_ += "\\N";
    std::size_t start = 0;
    for (std::size_t i = 0; i < cell.text.size(); ++i) {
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
  for (const bool needs_row : std::exchange(needs_row_, {})) {
    Rows result = sql_.next_result();
    sql_.require(result && !sql_.next_result());
    if (needs_row && std::string_view(PQcmdTuples(result.get())) == "0") row_missing = true;
    if (!error && result.status() == PGRES_FATAL_ERROR) error = std::move(result);
  }
  sql_.require(sql_.next_result().status() == PGRES_PIPELINE_SYNC && PQexitPipelineMode(sql_.get()) == 1);
  error.check();
  if (row_missing) reject_record("the row that this event changes is not in the target table");
}

void RowWriter::forget_statements() {
  sql_.query("DEALLOCATE ALL");
  prepared_.clear();
  run_ = nullptr;
}

}  // namespace sluice::postgres
