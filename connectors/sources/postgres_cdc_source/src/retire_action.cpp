// SPDX-License-Identifier: Apache-2.0
#include "retire_action.hpp"

#include <vector>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "cdc_state.hpp"
#include "connectors/lib/cdc/one_time_read.hpp"

namespace sluice::postgres {
namespace {

// The server may still be closing the session of a source that has just stopped.
Rows find_idle_slot(Connection& sql, const Context& context, const std::string& slot) {
  constexpr std::uint64_t kPollNs = 100'000'000;
  constexpr const char* kSlotFacts =
      "SELECT active, coalesce(confirmed_flush_lsn - '0/0', 0) FROM pg_replication_slots "
      "WHERE slot_name = $1 AND database = current_database()";
  const std::uint64_t deadline = deadline_after(context, Duration(3000));
  Rows rows = sql.query(kSlotFacts, {slot});
  while (!rows.empty() && rows.flag(0, 0) && context.monotonic_ns() < deadline) {
    context.wait_until_ns(context.monotonic_ns() + kPollNs);
    rows = sql.query(kSlotFacts, {slot});
  }
  return rows;
}

std::string describe_objects(const std::vector<std::string>& names, std::string_view kept_because = {}) {
  std::string text;
  JsonWriter json(text);
  json.begin_object().key("objects").begin_array();
  for (const std::string& name : names) {
    json.begin_object().key("name").string(name).key("kept");
    if (kept_because.empty()) {
      json.null();
    } else {
      json.string(kept_because);
    }
    json.end_object();
  }
  json.end_array().end_object();
  return text;
}

}  // namespace

std::string retire_slot(Connection& sql, const CdcConfig& config, const Context& context, const ActionRequest& request) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  if (config.snapshot_only) return describe_objects({});
  const std::string stored = base64_decode(arguments["source_state"].text()).value_or("");
  Latest latest;
  const CdcState state = stored.empty() || cdc::OneTimeState::decode(stored) ? CdcState() : CdcState::decode(stored, latest);
  if (state.capture) {
    Connection replication(config, context, Connection::Kind::kReplication, sql.same_server());
    if (replication.query("IDENTIFY_SYSTEM").view(0, 0) != state.capture->system_id) {
      throw FatalError("postgres.slot_lost", "the job's address now leads to a different PostgreSQL cluster",
                       {.hint = "Drop the slot at the original server."});
    }
  }
  const Rows slot = find_idle_slot(sql, context, config.slot);
  if (!slot.empty()) {
    const bool is_own = state.capture && state.capture->slot == config.slot;
    const std::string_view obstacle = slot.flag(0, 0)                          ? "another client is reading it"
                                      : !is_own                                ? "the job has no position in it, so it may be another job's"
                                      : slot.number(0, 1) > state.position.lsn ? "another client has read it since the job stopped"
                                                                               : "";
    if (!obstacle.empty()) return describe_objects({"replication slot " + config.slot}, obstacle);
  }
  const bool drops = !arguments["dry_run"].as_bool().value_or(true);
  std::vector<std::string> objects;
  if (!slot.empty()) {
    if (drops) sql.query("SELECT pg_drop_replication_slot($1)", {config.slot});
    objects.push_back("replication slot " + config.slot);
  }
  // A publication of another name may be the operator's, or be shared with another slot.
  const bool is_generated = state.capture && config.has_generated_slot && config.publication == config.slot;
  if (is_generated && !sql.query("SELECT FROM pg_publication WHERE pubname = $1", {config.publication}).empty()) {
    if (drops) sql.query("DROP PUBLICATION " + quote(config.publication));
    objects.push_back("publication " + config.publication);
  }
  return describe_objects(objects);
}

}  // namespace sluice::postgres
