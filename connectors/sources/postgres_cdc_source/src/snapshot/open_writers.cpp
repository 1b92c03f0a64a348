// SPDX-License-Identifier: Apache-2.0
#include "snapshot/open_writers.hpp"

#include <fmt/format.h>

#include "visibility.hpp"

namespace sluice::postgres {

OpenWriters::OpenWriters(Connection& sql, const TableDefinition& table) : sql_(sql) {
  std::vector<Oid> oids{table.name.oid};
  for (const TableDefinition::Member& member : table.members) {
    if (!member.partition.empty()) oids.push_back(member.oid);
  }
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
  const Rows rows = sql_.query(R"(
      SELECT array_agg(DISTINCT virtualtransaction), min(pid) FROM pg_locks
      WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND relation = ANY ($1::oid[]) AND granted
        AND mode IN ('RowExclusiveLock', 'AccessExclusiveLock') AND ($2 = '{}' OR virtualtransaction = ANY ($2::text[]) OR pid IS NULL))",
                               {tables_, holders_.empty() ? "{}" : holders_});
  ended_ = rows.is_null(0, 0);
  holders_ = rows.text(0, 0);
  description_ = rows.is_null(0, 1) ? "a prepared transaction" : fmt::format("the transaction of server process {}", rows.view(0, 1));
}

}  // namespace sluice::postgres
