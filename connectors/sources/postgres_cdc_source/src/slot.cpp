// SPDX-License-Identifier: Apache-2.0
#include "slot.hpp"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr int kStandbyDecodingVersion = 160000;
constexpr int kFailoverSlotsVersion = 170000;
// The secret state that names the connector's own slot. Unlike a checkpoint, it is stored before the slot exists, and survives --fresh.
constexpr std::string_view kSlotClaim = "slot_claim";
// What --fresh stores there when it discards a state that has no claim yet.
constexpr std::string_view kDiscardedStateClaim = "claim of a discarded state";
// Without this, the server creates the slot even after the connector has stopped. Not every server has the setting.
constexpr const char* kAbortWithoutClient =
    "SELECT set_config(name, '1s', false) FROM pg_settings WHERE name = 'client_connection_check_interval' AND version() LIKE '%linux%'";

[[noreturn]] void throw_server_setup(std::string text, std::string hint) {
  throw ConnectorError("postgres.setup", std::move(text), {.hint = std::move(hint)});
}

[[noreturn]] void throw_slot_lost(const std::string& slot, std::string_view reason, std::string_view check = "Check the address.") {
  throw FatalError("postgres.slot_lost", fmt::format("replication slot {} {}, so changes may be missing", slot, reason),
                   {.hint = fmt::format("{} To start over with a new snapshot, set `slot` to a new name.", check)});
}

[[noreturn]] void throw_wrong_standby(std::string_view reason) {
  throw_server_setup(fmt::format("the server is a standby that {}", reason),
                     "The connector retries. With several hosts, add target_session_attrs=read-write to the address.");
}

}  // namespace

Slot::Slot(const CdcConfig& config, const Context& context, Connection& sql) : config_(config), context_(context), sql_(sql) {
  const Rows facts = sql_.query("SELECT current_setting('wal_level'), pg_is_in_recovery(), current_setting('hot_standby_feedback')");
  standby_ = facts.flag(0, 1);
  if (facts.view(0, 0) != "logical") {
    throw_server_setup(fmt::format("wal_level is {}, but change data capture needs logical", facts.view(0, 0)),
                       "Run ALTER SYSTEM SET wal_level = logical, then restart PostgreSQL.");
  }
  if (standby_ && PQserverVersion(sql_.get()) < kStandbyDecodingVersion) throw_wrong_standby("is older than PostgreSQL 16");
  if (standby_ && facts.view(0, 2) == "off") {
    context_.set_condition({.code = "postgres.standby",
                            .text = "the standby has hot_standby_feedback off, so a vacuum on the primary can invalidate the slot",
                            .hint = "Set hot_standby_feedback = on and primary_slot_name on the standby."});
  } else {
    context_.clear_condition("postgres.standby");
  }
  identify();
}

Connection& Slot::replication(bool is_brief) {
  if (replication_) return *replication_;
  Connection::Options server = sql_.same_server();
  if (is_brief) server.emplace_back("replication", "database");
  try {
    // Managed services grant replication through roles of their own, so pg_roles cannot tell.
    return replication_.emplace(config_, context_, is_brief ? Connection::Kind::kProbe : Connection::Kind::kReplication, std::move(server));
  } catch (const ConnectorError& error) {
    throw_server_setup(error.what(),
                       fmt::format("Run ALTER ROLE {} REPLICATION, and check max_wal_senders. Connect directly, not through a pooler.",
                                   quote(PQuser(sql_.get()))));
  }
}

void Slot::identify() {
  const Rows system = replication(/*is_brief=*/!standby_).query("IDENTIFY_SYSTEM");
  system_id_ = system.text(0, 0);
  if (const std::uint64_t id = system.number(0, 1); id != timeline_.id) {
    ancestors_.clear();
    timeline_ = {.id = id};
    // Each line has a timeline, the LSN at which the next one began, and a comment.
    std::istringstream history(id == 1 ? "" : replication().query(fmt::format("TIMELINE_HISTORY {}", id)).text(0, 1));
    for (std::string line; std::getline(history, line);) {
      std::istringstream fields(line);
      std::uint64_t ancestor = 0;
      std::uint64_t high = 0;
      std::uint64_t low = 0;
      char slash = 0;
      if (!(fields >> ancestor >> std::hex >> high >> slash >> low)) continue;
      ancestors_.emplace_back(Timeline{.id = ancestor, .start = timeline_.start}, (high << 32U) | low);
      timeline_.start = ancestors_.back().second;
    }
  }
  if (!standby_) replication_.reset();
}

Timeline Slot::timeline() {
  if (standby_) identify();
  return timeline_;
}

std::optional<std::uint64_t> Slot::confirmed_lsn() {
  const Rows rows = sql_.query(
      "SELECT confirmed_flush_lsn - '0/0', wal_status = 'lost' OR to_jsonb(s) ->> 'conflicting' = 'true', "
      "  plugin = 'pgoutput' AND database = current_database(), to_jsonb(s) ->> 'synced' = 'true' AND pg_is_in_recovery() "
      "FROM pg_replication_slots s WHERE slot_name = $1",
      {config_.slot});
  if (rows.empty()) return std::nullopt;
  if (!rows.flag(0, 2)) throw ConfigError("/slot", fmt::format("slot {} is not a pgoutput slot of this database", config_.slot));
  if (rows.flag(0, 3)) throw_wrong_standby(fmt::format("only synchronizes slot {} until its promotion", config_.slot));
  if (rows.flag(0, 1)) throw_slot_lost(config_.slot, "was invalidated by the server (see max_slot_wal_keep_size)");
  if (rows.is_null(0, 0)) throw_server_setup(fmt::format("slot {} is still being created", config_.slot), "End long-running transactions.");
  return rows.number(0, 0);
}

std::uint64_t Slot::check(const CdcState& state) {
  const std::optional<std::uint64_t> confirmed = confirmed_lsn();
  if (!state.capture) return 0;
  const Position& position = state.position;
  if (state.capture->system_id != system_id_) throw_slot_lost(config_.slot, "belongs to a different PostgreSQL cluster");
  if (!confirmed && standby_) throw_wrong_standby(fmt::format("does not have slot {}", config_.slot));
  if (!confirmed) throw_slot_lost(config_.slot, "no longer exists");
  if (*confirmed > position.lsn) {
    throw_slot_lost(config_.slot, fmt::format("is at {}, past the stored position {}", format_lsn(*confirmed), format_lsn(position.lsn)),
                    "Another job may be reading this slot.");
  }
  std::uint64_t fork = 0;
  if (const Timeline stored = state.latest->timeline; stored.id != 0 && stored != timeline_) {
    const auto ancestor = std::ranges::find(ancestors_, stored, [](const auto& entry) { return entry.first; });
    if (ancestor == ancestors_.end()) {
      throw_slot_lost(config_.slot,
                      fmt::format("is on timeline {}, which does not continue the stored timeline {}", timeline_.id, stored.id));
    }
    fork = ancestor->second;
    if (Position{.lsn = fork} < position) {
      throw_slot_lost(config_.slot, fmt::format("is on timeline {}, which forked at {}, before the stored position {}", timeline_.id,
                                                format_lsn(fork), format_lsn(position.lsn)));
    }
  }
  if (wal_end() >= position.lsn) return fork;
  if (standby_) throw_wrong_standby(fmt::format("has not replayed the WAL up to the stored position {}", format_lsn(position.lsn)));
  throw_slot_lost(config_.slot, "is on a server that was restored to an earlier point");
}

bool Slot::wants_failover() const {
  return config_.failover_slot && !standby_ && PQserverVersion(sql_.get()) >= kFailoverSlotsVersion;
}

Secret Slot::claim() const {
  return Secret(fmt::format("claim of {}/{}", system_id_, config_.slot));
}

void Slot::store_claim(const Secret& value) {
  if (!config_.has_generated_slot) return;
  const Secret stored = context_.secret_state(kSlotClaim);
  // Only another instance of this connector can write in between.
  if (stored.reveal() != value.reveal()) static_cast<void>(context_.replace_secret_state(kSlotClaim, stored, value));
}

void Slot::keep_claim() {
  try {
    store_claim(claim());
  } catch (const ConnectorError& error) {
    context_.log(LogLevel::kDebug, error.what());  // the capture can go on, since only a start without a state needs the claim
  }
}

void Slot::require_available() {
  const Rows rows = sql_.query("SELECT active_pid FROM pg_replication_slots WHERE slot_name = $1", {config_.slot});
  if (rows.empty()) return;
  const Secret stored = config_.has_generated_slot ? context_.secret_state(kSlotClaim) : claim();
  if (stored.reveal() != claim().reveal() && stored.reveal() != kDiscardedStateClaim) {
    throw FatalError("postgres.slot_taken",
                     fmt::format("replication slot {} already exists, and may belong to another job of the same name", config_.slot),
                     {.hint = "Set `slot` to a new name. If the slot's job no longer exists, the slot only retains WAL."});
  }
  if (rows.is_null(0, 0)) return;
  throw_server_setup(fmt::format("replication slot {} is in use by server process {}", config_.slot, rows.view(0, 0)),
                     "The connector retries. If another job needs this slot, set `slot` to a new name.");
}

std::uint64_t Slot::ensure() {
  const std::optional<std::uint64_t> confirmed = confirmed_lsn();
  if (confirmed) require_available();
  store_claim(claim());
  if (confirmed) return *confirmed;
  sql_.query(kAbortWithoutClient);
  context_.set_condition({.code = "postgres.snapshot",
                          .severity = Severity::kInfo,
                          .text = standby_ ? "waiting for the primary to log its open transactions, to create the slot on the standby"
                                           : "waiting for open write transactions on the server to end",
                          .hint = standby_ ? "If the primary is idle, run SELECT pg_log_standby_snapshot() on it." : ""});
  try {
    const Rows created = sql_.query(fmt::format("SELECT lsn - '0/0' FROM pg_create_logical_replication_slot($1, 'pgoutput'{})",
                                                wants_failover() ? ", failover => true" : ""),
                                    {config_.slot});
    context_.clear_condition("postgres.snapshot");
    return created.number(0, 0);
  } catch (const SqlError& error) {
    // A server that ends the session may have created the slot. After any other error, a slot of this name is another job's.
    if (!error.sqlstate().starts_with("57P")) store_claim(Secret());
    throw;
  }
}

void Slot::enable_failover() {
  if (!wants_failover() || sql_.query("SELECT FROM pg_replication_slots WHERE slot_name = $1 AND NOT failover", {config_.slot}).empty())
    return;
  replication().query(fmt::format("ALTER_REPLICATION_SLOT {} (FAILOVER true)", quote(config_.slot)));
  replication_.reset();
}

std::uint64_t Slot::wal_end() {
  return sql_.query("SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0'")
      .number(0, 0);
}

}  // namespace sluice::postgres
