// SPDX-License-Identifier: Apache-2.0
#include "slot_check.hpp"

#include <fmt/format.h>

namespace sluice::postgres {

ResourceReport check_slot(const CdcConfig& config, const Context& context) {
  if (config.snapshot_only) return {};
  Connection sql(config, context, Connection::Kind::kProbe);
  const Rows slot = sql.query(
      "SELECT greatest(wal_end - confirmed_flush_lsn, 0), greatest(wal_end - restart_lsn, 0), wal_status, greatest(safe_wal_size, 0), "
      "  safe_wal_size IS NOT NULL, pg_size_bytes(current_setting('max_wal_size')) "
      "FROM pg_replication_slots, "
      "  (SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END AS wal_end) w "
      "WHERE slot_name = $1",
      {config.slot});
  if (slot.empty()) return {};
  const std::uint64_t unread = slot.number(0, 0);
  const std::uint64_t retained = slot.number(0, 1);
  const std::uint64_t until_lost = slot.number(0, 3);
  ResourceReport report{
      .gauges = {{"slot_lag_bytes", static_cast<double>(unread)}, {"slot_retained_bytes", static_cast<double>(retained)}}};
  if (slot.view(0, 2) == "lost") {
    report.conditions.push_back({.code = "postgres.slot_lost",
                                 .subject = config.slot,
                                 .severity = Severity::kError,
                                 .text = fmt::format("the server has invalidated replication slot {}", config.slot),
                                 .hint = "To start over with a new snapshot, set `slot` to a new name."});
    return report;
  }
  // A long transaction makes even a slot that keeps up retain WAL, so only the unread part counts.
  const bool is_near_limit = slot.flag(0, 4) && unread > until_lost;
  if (!is_near_limit && unread <= slot.number(0, 5)) return report;
  report.conditions.push_back(
      {.code = "postgres.wal_retained",
       .subject = config.slot,
       .text = fmt::format("replication slot {} retains {} MiB of WAL, {}", config.slot, retained >> 20U,
                           is_near_limit ? fmt::format("and the server invalidates it after another {} MiB", until_lost >> 20U)
                                         : "which is more than the server's max_wal_size"),
       .hint = "Resume the job, or fix what holds it back. If you no longer need the job, remove it and drop the slot."});
  return report;
}

}  // namespace sluice::postgres
