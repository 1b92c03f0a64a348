// SPDX-License-Identifier: Apache-2.0
#include "visibility.hpp"

#include <algorithm>
#include <array>
#include <memory>

namespace sluice::postgres {
namespace {

constexpr std::uint64_t kWalPageBytes = 8192;
constexpr std::uint64_t kWalPageHeaderBytesMax = 40;

// 0 on a primary.
constexpr const char* kReplayedLsn = "SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() - '0/0' ELSE 0 END";
// The insert position also covers asynchronous commits, which are visible before they are flushed.
constexpr const char* kDescribeSnapshot = R"(
    SELECT pg_snapshot_xmax(s),
      CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END - '0/0', x, pg_snapshot_xmin(s)
    FROM pg_current_snapshot() s LEFT JOIN pg_snapshot_xip(s) x ON true)";

// The replayed position must be older than the snapshot, so it has a transaction of its own.
constexpr std::array kBeginStatements{"BEGIN", kReplayedLsn, "COMMIT", kBeginSnapshot, kDescribeSnapshot};

}  // namespace

Visibility Visibility::begin(Connection& sql, const std::function<void()>& work) {
  const auto results = std::make_shared<std::vector<Rows>>();
  for (const char* const statement : kBeginStatements)
    sql.enqueue(statement, {}, [results](const Rows& rows) { results->push_back(rows); });
  work();
  sql.settle();
  return begun(*results);
}

void Visibility::queue_begin(Pipeline& pipeline) {
  for (const char* const statement : kBeginStatements) pipeline.add(statement);
}

Visibility Visibility::begun(const std::vector<Rows>& results) {
  return read(results.at(4), results.at(1).number(0, 0));
}

Visibility Visibility::now(Connection& sql, bool standby) {
  const std::uint64_t replayed = standby ? sql.query(kReplayedLsn).number(0, 0) : 0;
  return read(sql.query(kDescribeSnapshot), replayed);
}

Visibility Visibility::before(std::uint64_t lsn) {
  Visibility visibility;
  visibility.replayed_ = visibility.horizon_ = lsn;
  return visibility;
}

Visibility Visibility::read(const Rows& rows, std::uint64_t replayed) {
  Visibility visibility;
  visibility.replayed_ = replayed;
  visibility.xmin_ = static_cast<std::uint32_t>(rows.number(0, 3));
  visibility.xmax_ = static_cast<std::uint32_t>(rows.number(0, 0));
  visibility.horizon_ = rows.number(0, 1);
  // At the start of a page the insert position lies behind the page header, where the stream's position never stops.
  if (const std::uint64_t offset = visibility.horizon_ % kWalPageBytes; offset <= kWalPageHeaderBytesMax) visibility.horizon_ -= offset;
  for (int i = 0; i < rows.size() && !rows.is_null(i, 2); ++i) visibility.running_.push_back(static_cast<std::uint32_t>(rows.number(i, 2)));
  std::ranges::sort(visibility.running_);
  return visibility;
}

bool Visibility::sees(Transaction transaction) const {
  if (replayed_ != 0) return transaction.commit_lsn < replayed_;
  // Transaction ids wrap around.
  return static_cast<std::int32_t>(transaction.xid - xmax_) < 0 && !std::ranges::binary_search(running_, transaction.xid);
}

bool Visibility::sees_all(const std::vector<Transaction>& transactions) const {
  return std::ranges::all_of(transactions, [this](Transaction transaction) { return sees(transaction); });
}

}  // namespace sluice::postgres
