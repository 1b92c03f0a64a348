// SPDX-License-Identifier: Apache-2.0
#include "snapshot/read_ahead.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "catalog/catalog.hpp"

namespace sluice::postgres {
namespace {

constexpr std::uint64_t kAheadBytesAim = 20U << 20U;
constexpr std::uint64_t kAheadBytesMax = 32U << 20U;  // rows can exceed their estimate
constexpr std::size_t kAheadBlockBytes = 192U << 10U;
constexpr Duration kAheadCancelCheck{50};
constexpr Duration kAheadIdleMax{2'000};  // a sink may need the connection's place

}  // namespace

bool BufferedRows::next(Tuple& row) {
  while (next_row == blocks.front().size()) {
    blocks.pop_front();
    if (std::exchange(next_row, 0) == 0) return false;
  }
  blocks.front().read(next_row++, row);
  return true;
}

ReadAhead::ReadAhead(const CdcConfig& config, const Context& context, Connection& sql, const std::vector<TableGroup>& groups,
                     std::int64_t jobs, bool allows_typed_cells)
    : config_(config), context_(context), server_(sql.same_server()), allows_typed_cells_(allows_typed_cells) {
  for (const TableGroup& group : groups) {
    tasks_.push_back({.group = group});
    if (tasks_.size() > 1 && group.bytes <= kGroupBytesMax) unclaimed_.push_back(&tasks_.back());
  }
  const std::int64_t readers = std::min<std::int64_t>(jobs - 1, std::ssize(unclaimed_));
  if (readers == 0) return;
  snapshot_ = sql.query("SELECT pg_export_snapshot()").text(0, 0);
  for (std::int64_t i = 0; i < readers; ++i) threads_.emplace_back(std::bind_front(&ReadAhead::serve, this));
}

ReadAhead::~ReadAhead() {
  for (std::jthread& thread : threads_) thread.request_stop();
}

std::optional<BufferedRows> ReadAhead::take(std::size_t group) {
  std::unique_lock lock(mutex_);
  Task& task = tasks_.at(group);
  if (!unclaimed_.empty() && unclaimed_.front() == &task) unclaimed_.pop_front();
  if (group > 0) reserved_ -= std::exchange(tasks_[group - 1].reserved, 0);
  changed_.notify_all();
  while (!changed_.wait_for(lock, kAheadCancelCheck, [&] { return !task.is_running; })) context_.throw_if_cancelled();
  return std::exchange(task.rows, std::nullopt);
}

void ReadAhead::serve(const std::stop_token& stop) {
  while (await_task(stop)) {
    if (!connect_and_read(stop)) return;
  }
}

bool ReadAhead::must_wait() const {
  return !unclaimed_.empty() && reserved_ + unclaimed_.front()->group.bytes > kAheadBytesAim;
}

bool ReadAhead::await_task(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, stop, [this] { return !must_wait(); });
  return !stop.stop_requested() && !unclaimed_.empty();
}

// A migration that waits for the exporter's lock blocks this connection but not the exporter, so the lock timeout is short.
bool ReadAhead::connect_and_read(const std::stop_token& stop) {
  Task* task = nullptr;
  try {
    Connection sql(config_, context_, Workload::kLongRead, Connection::Kind::kSql, server_, stop);
    sql.query(fmt::format("{}; SET TRANSACTION SNAPSHOT {}; SET LOCAL lock_timeout = '100ms'{}", kBeginSnapshot, string_literal(snapshot_),
                          holds_unchecked_text(sql) ? "; SET LOCAL client_encoding = SQL_ASCII" : ""));
    while ((task = claim(stop)) != nullptr) {
      std::optional<BufferedRows> rows = read(sql, *task);
      if (!rows) break;
      complete(*std::exchange(task, nullptr), std::move(rows));
    }
    if (task == nullptr) return true;
  } catch (const std::exception& error) {
    context_.log(LogLevel::kDebug, fmt::format("reading on with one connection fewer: {}", error.what()));
  }
  if (task != nullptr) complete(*task, std::nullopt);
  return false;
}

ReadAhead::Task* ReadAhead::claim(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  if (!changed_.wait_for(lock, stop, kAheadIdleMax, [this] { return !must_wait(); })) return nullptr;
  if (stop.stop_requested() || unclaimed_.empty()) return nullptr;
  Task* const task = unclaimed_.front();
  unclaimed_.pop_front();
  task->is_running = true;
  task->reserved = task->group.bytes;
  reserved_ += task->reserved;
  return task;
}

std::optional<BufferedRows> ReadAhead::read(Connection& sql, Task& task) {
  TableCopies copies(sql, config_.publication, task.group.tables, /*after=*/{}, allows_typed_cells_);
  BufferedRows rows;
  RowBlock block;
  Tuple row;
  std::uint64_t bytes = 0;
  while (!copies.has_ended()) {
    const bool has_row = copies.next(row);
    if (has_row) block.add(row);
    if (has_row && block.bytes() < kAheadBlockBytes) continue;
    bytes += block.bytes();
    if (!reserve(task, bytes)) return std::nullopt;
    if (block.size() > 0) rows.blocks.push_back(block);  // a copy has no spare capacity
    block.clear();
    if (!has_row) rows.blocks.emplace_back();
  }
  return rows;
}

bool ReadAhead::reserve(Task& task, std::uint64_t bytes) {
  const std::scoped_lock lock(mutex_);
  if (bytes <= task.reserved) return true;
  reserved_ += bytes - std::exchange(task.reserved, bytes);
  return reserved_ <= kAheadBytesMax;
}

void ReadAhead::complete(Task& task, std::optional<BufferedRows> rows) {
  const std::scoped_lock lock(mutex_);
  if (!rows) reserved_ -= std::exchange(task.reserved, 0);
  task.rows = std::move(rows);
  task.is_running = false;
  changed_.notify_all();
}

}  // namespace sluice::postgres
