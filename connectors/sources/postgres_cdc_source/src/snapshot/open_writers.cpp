// SPDX-License-Identifier: Apache-2.0
#include "snapshot/open_writers.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "visibility.hpp"

namespace sluice::postgres {
namespace {

constexpr const char* kWriteLocks = R"(
    FROM pg_locks WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND relation IS NOT NULL AND granted
      AND mode IN ('RowExclusiveLock', 'AccessExclusiveLock'))";

}  // namespace

WrittenTables::WrittenTables(Connection& sql) {
  const Rows rows = sql.query(fmt::format("SELECT relation {} UNION SELECT 0::oid WHERE pg_is_in_recovery()", kWriteLocks));
  for (int i = 0; i < rows.size(); ++i) oids_.insert(static_cast<Oid>(rows.number(i, 0)));
}

bool WrittenTables::may_include(const TableDefinition& table) const {
  const auto is_written = [this](Oid oid) { return oids_.contains(oid); };
  return is_written(0) || is_written(table.name.oid) || std::ranges::any_of(table.partition_oids(), is_written);
}

OpenWriters::OpenWriters(Connection& sql, const TableDefinition& table) : sql_(sql) {
  std::vector<Oid> oids = table.partition_oids();
  oids.push_back(table.name.oid);
  tables_ = fmt::format("{{{}}}", fmt::join(oids, ","));
  // Without a transaction id of its own, age() counts from the next one.
  const Rows facts = sql_.query("SELECT pg_is_in_recovery(), (age('3'::xid) + 3::bigint) & 4294967295");
  if (facts.flag(0, 0)) next_xid_ = static_cast<std::uint32_t>(facts.number(0, 1));
}

bool OpenWriters::have_ended() {
  if (ended_) return true;
  if (next_xid_) {
    const std::uint32_t oldest = Visibility::now(sql_, /*standby=*/true).xmin();
    ended_ = static_cast<std::int32_t>(oldest - *next_xid_) >= 0;
    description_ = fmt::format("transaction {} on the primary", oldest);
  } else {
    find_lock_holders();
  }
  return ended_;
}

// A prepared transaction keeps its locks under another id, without a process.
void OpenWriters::find_lock_holders() {
  const Rows rows = sql_.query(fmt::format(R"(
      SELECT array_agg(DISTINCT virtualtransaction), min(pid) {}
        AND relation = ANY ($1::oid[]) AND ($2 = '{{}}' OR virtualtransaction = ANY ($2::text[]) OR pid IS NULL))",
                                           kWriteLocks),
                               {tables_, holders_.empty() ? "{}" : holders_});
  ended_ = rows.is_null(0, 0);
  holders_ = rows.text(0, 0);
  description_ = rows.is_null(0, 1) ? "a prepared transaction" : fmt::format("the transaction of server process {}", rows.view(0, 1));
}

}  // namespace sluice::postgres
