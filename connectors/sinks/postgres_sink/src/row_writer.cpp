// SPDX-License-Identifier: Apache-2.0
#include "row_writer.hpp"

#include <cstdlib>
#include <utility>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::size_t kRunBeforeCopy = 16;  // COPY costs four round trips
constexpr std::size_t kDoubtedRunBeforeCopy = 256;
constexpr std::size_t kForgottenStatementsMax = 128;

}  // namespace

void RowWriter::write(const Statement& statement, const Tuple& row, bool may_copy, bool needs_row, std::size_t* scans) {
  if (!may_copy || &statement != run_ || statement.copy_sql().empty()) {
    if (mode_ == Mode::kCopy) finish();
    run_ = &statement;
    run_length_ = 0;
  }
  if (++run_length_ <= (doubted_ == &statement ? kDoubtedRunBeforeCopy : kRunBeforeCopy) && mode_ != Mode::kCopy) {
    send_prepared(statement, row, {.rows_needed = needs_row ? 1U : 0U, .scans = scans});
    return;
  }
  // A missing row is reported before the errors of COPY.
  if (mode_ == Mode::kPipeline && counts_rows_) finish();
  mode_ = Mode::kCopy;
  copy_.write(statement, row);
}

void RowWriter::expect_run(const Statement& statement) {
  if (mode_ == Mode::kCopy && run_ != &statement) finish();
  run_ = &statement;
  run_length_ = kDoubtedRunBeforeCopy;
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
  const auto send = [&](PGconn* raw) {
    return PQsendQueryParams(raw, statement.c_str(), static_cast<int>(sizes.size()), types.data(), pointers_.data(), sizes.data(),
                             binary.data(), 0);
  };
  sql_.enqueue_call(send, receiver({.rows_needed = rows_needed}));
  sql_.flush();
}

void RowWriter::enter_pipeline() {
  end_copy();
  mode_ = Mode::kPipeline;
}

void RowWriter::send_prepared(const Statement& statement, const Tuple& row, Command command) {
  enter_pipeline();
  std::string& name = prepared_[&statement];
  if (name.empty()) {
    name = fmt::format("s{}", ++prepared_count_);
    sql_.enqueue_call([&](PGconn* raw) { return PQsendPrepare(raw, name.c_str(), statement.sql().c_str(), 0, nullptr); });
  }
  values_.resize(row.size());
  pointers_.resize(row.size());
  std::string buffer;
  for (std::size_t i = 0; i < row.size(); ++i) {
    const std::optional<std::string_view> text = sent_text(row[i], buffer);
    pointers_[i] = text ? values_[i].assign(*text).c_str() : nullptr;
  }
  const auto send = [&](PGconn* raw) {
    return PQsendQueryPrepared(raw, name.c_str(), static_cast<int>(row.size()), pointers_.data(), nullptr, nullptr, 0);
  };
  sql_.enqueue_call(send, receiver(command));
}

Connection::Receiver RowWriter::receiver(Command command) {
  if (command.rows_needed == 0 && command.scans == nullptr) return {};
  counts_rows_ = true;
  return [this, command](const Rows& result) {
    if (result.status() != PGRES_COMMAND_OK && result.status() != PGRES_TUPLES_OK) return;
    if (std::strtoull(PQcmdTuples(result.get()), nullptr, 10) < command.rows_needed) is_row_missing_ = true;
    if (command.scans != nullptr && !result.empty() && result.flag(0, 0)) ++*command.scans;
  };
}

void RowWriter::finish() {
  const Mode mode = std::exchange(mode_, Mode::kIdle);
  counts_rows_ = false;
  const Rows error = mode == Mode::kPipeline ? sql_.drain() : Rows();
  const bool is_row_missing = std::exchange(is_row_missing_, false);
  error.check();
  if (mode == Mode::kCopy) copy_.finish();
  if (is_row_missing) reject_record("the row that this event changes is not in the target table");
}

void RowWriter::end_copy() {
  if (mode_ == Mode::kCopy) finish();
}

void RowWriter::forget_statements() {
  prepared_.clear();
  run_ = doubted_ = nullptr;
  if (prepared_count_ < kForgottenStatementsMax) return;
  sql_.deallocate_all();
  prepared_count_ = 0;
}

}  // namespace sluice::postgres
