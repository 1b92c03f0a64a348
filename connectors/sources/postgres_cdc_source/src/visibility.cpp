// SPDX-License-Identifier: Apache-2.0
#include "visibility.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::uint64_t kWalPageBytes = 8192;
constexpr std::uint64_t kWalPageHeaderBytesMax = 40;

// 0 on a primary.
std::uint64_t replayed_lsn(Connection& sql) {
  return sql.query("SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() - '0/0' ELSE 0 END").number(0, 0);
}

}  // namespace

Visibility Visibility::begin(Connection& sql) {
  return read(sql, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;", replayed_lsn(sql));
}

Visibility Visibility::now(Connection& sql, bool standby) {
  return read(sql, "", standby ? replayed_lsn(sql) : 0);
}

Visibility Visibility::before(std::uint64_t lsn) {
  Visibility visibility;
  visibility.replayed_ = visibility.horizon_ = lsn;
  return visibility;
}

// The insert position also covers asynchronous commits, which are visible before they are flushed.
Visibility Visibility::read(Connection& sql, std::string_view prefix, std::uint64_t replayed) {
  const Rows rows = sql.query(fmt::format(R"({}
      SELECT pg_snapshot_xmax(s),
        CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END - '0/0', x,
        pg_snapshot_xmin(s)
      FROM pg_current_snapshot() s LEFT JOIN pg_snapshot_xip(s) x ON true)",
                                          prefix));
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
