// SPDX-License-Identifier: Apache-2.0
#include "row_writer.hpp"

#include <cstdlib>
#include <utility>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::size_t kRunBeforeCopy = 16;  // COPY costs four round trips

}  // namespace

void RowWriter::write(const Statement& statement, const Tuple& row, bool may_copy, bool needs_row, std::size_t* scans) {
  if (!may_copy || &statement != run_ || statement.copy_sql().empty()) {
    if (mode_ == Mode::kCopy) finish();
    run_ = &statement;
    run_length_ = 0;
  }
  if (++run_length_ <= kRunBeforeCopy) {
    send_prepared(statement, row, {.rows_needed = needs_row ? 1U : 0U, .scans = scans});
    return;
  }
  if (mode_ != Mode::kCopy) finish();
  mode_ = Mode::kCopy;
  copy_.write(statement, row);
}

void RowWriter::expect_run(const Statement& statement) {
  if (mode_ == Mode::kCopy && run_ != &statement) finish();
  run_ = &statement;
  run_length_ = kRunBeforeCopy;
}

void RowWriter::write_set(const std::string& statement, const std::vector<BinaryParameter>& parameters, std::size_t rows_needed) {
  run_ = nullptr;
  enter_pipeline();
  std::vector<Oid> types;
  std::vector<int> sizes;
  pointers_.clear();
  for (const auto& [type, bytes] : parameters) {
    types.push_back(type);
    pointers_.push_back(bytes.data());
    sizes.push_back(static_cast<int>(bytes.size()));
  }
  const std::vector<int> binary(parameters.size(), 1);
  sql_.require(PQsendQueryParams(sql_.get(), statement.c_str(), static_cast<int>(sizes.size()), types.data(), pointers_.data(),
                                 sizes.data(), binary.data(), 0) == 1);
  pipeline_.push_back({.rows_needed = rows_needed});
  sql_.flush();
}

void RowWriter::enter_pipeline() {
  if (mode_ == Mode::kCopy) finish();
  if (mode_ == Mode::kIdle) sql_.require(PQenterPipelineMode(sql_.get()) == 1);
  mode_ = Mode::kPipeline;
}

void RowWriter::send_prepared(const Statement& statement, const Tuple& row, Command command) {
  enter_pipeline();
  std::string& name = prepared_[&statement];
  if (name.empty()) {
    name = fmt::format("s{}", prepared_.size());
    sql_.require(PQsendPrepare(sql_.get(), name.c_str(), statement.sql().c_str(), 0, nullptr) == 1);
    pipeline_.emplace_back();
  }
  values_.resize(row.size());
  pointers_.resize(row.size());
  std::string buffer;
  for (std::size_t i = 0; i < row.size(); ++i) {
    const std::optional<std::string_view> text = sent_text(row[i], buffer);
    pointers_[i] = text ? values_[i].assign(*text).c_str() : nullptr;
  }
  sql_.require(PQsendQueryPrepared(sql_.get(), name.c_str(), static_cast<int>(row.size()), pointers_.data(), nullptr, nullptr, 0) == 1);
  pipeline_.push_back(command);
}

void RowWriter::finish() {
  const Mode mode = std::exchange(mode_, Mode::kIdle);
  if (mode == Mode::kPipeline) finish_pipeline();
  if (mode == Mode::kCopy) copy_.finish();
}

void RowWriter::finish_pipeline() {
  sql_.require(PQpipelineSync(sql_.get()) == 1);
  sql_.flush();
  Rows error;
  bool row_missing = false;
  for (const auto [needed, scans] : std::exchange(pipeline_, {})) {
    Rows result = sql_.next_result();
    sql_.require(result && !sql_.next_result());
    if (needed > 0 && std::strtoull(PQcmdTuples(result.get()), nullptr, 10) < needed) row_missing = true;
    if (scans != nullptr && !result.empty() && result.flag(0, 0)) ++*scans;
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
