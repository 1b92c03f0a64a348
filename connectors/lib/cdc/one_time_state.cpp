// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/one_time_state.hpp"

#include <algorithm>

#include <sluice/outcome.hpp>

#include "connectors/lib/cdc/json_text.hpp"
#include "connectors/lib/cdc/stored_key.hpp"

namespace sluice::cdc {
namespace {

void write_job(const OneTimeState::Job& job, JsonWriter& json) {
  json.begin_object().key("snapshot_only").boolean(true).key("scope").string(job.scope).key("generation").string(job.generation);
  json.key("commit").number(job.commit).key("tables").begin_array();
  for (const auto& [id, table] : job.tables) {
    json.begin_object().key("id").string(id);
    if (table.done) json.key("rows").number(table.rows);
    if (table.earlier_rows > table.rows) json.key("earlier").number(table.earlier_rows);
    if (table.reload) json.key("reload").boolean(true);
    if (table.is_settled) json.key("settled").boolean(true);
    json.end_object();
  }
  json.end_array().key("current").string(job.current).key("version").number(job.version).key("signature").number(job.signature);
  json.key("snapshot").string(job.snapshot).key("restarts").number(job.restarts).key("failures").number(job.failures);
  json.key("finished").boolean(job.is_finished).key("mixed").boolean(job.is_mixed);
  if (job.has_continued) json.key("continued").boolean(true);
  json.end_object();
}

}  // namespace

void OneTimeState::set(Job changed) {
  changed.encoded = json_text([&](JsonWriter& json) { write_job(changed, json); });
  job = std::make_shared<const Job>(std::move(changed));
}

bool OneTimeState::is_done(const std::string& id) const {
  const auto found = job->tables.find(id);
  return found != job->tables.end() && found->second.done;
}

bool OneTimeState::has_partial_read() const {
  return !job->is_finished && !job->current.empty();
}

void OneTimeState::start_over() {
  Job changed = *job;
  for (auto& [id, table] : changed.tables) {
    if (table.is_settled) continue;
    table = {.earlier_rows = std::max({table.earlier_rows, table.rows, id == changed.current ? rows : 0}), .reload = table.reload};
  }
  changed.current.clear();
  ++changed.restarts;
  *this = {};
  set(std::move(changed));
}

void OneTimeState::settle() {
  Job changed = *job;
  for (auto& [id, table] : changed.tables) table.is_settled = table.done;
  changed.current.clear();
  changed.is_finished = false;
  set(std::move(changed));
}

std::string OneTimeState::encode() const {
  return json_text([&](JsonWriter& json) {
    json.begin_object().raw_members(job->encoded).key("rows").number(rows);
    write_key(cursor ? *cursor : std::vector<std::string>(), json.key("cursor"));
    json.key("at_rest").boolean(at_rest).end_object();
  });
}

std::optional<OneTimeState> OneTimeState::decode(std::string_view text) {
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(text);
  } catch (const RecordError&) {
    return std::nullopt;
  }
  if (!root["snapshot_only"].exists()) return std::nullopt;
  const auto number = [](JsonValue value) { return value.as_int64().value_or(0); };
  Job stored{.scope = std::string(root["scope"].text()),
             .generation = std::string(root["generation"].text()),
             .commit = number(root["commit"]),
             .current = std::string(root["current"].text()),
             .version = number(root["version"]),
             .signature = number(root["signature"]),
             .snapshot = std::string(root["snapshot"].text()),
             .restarts = number(root["restarts"]),
             .failures = number(root["failures"]),
             .has_continued = root["continued"].exists()};
  // Releases up to 0.5 continued in a new snapshot, which shows only if that happened in the last table.
  stored.is_mixed = root["mixed"].as_bool().value_or(!stored.current.empty() && stored.version != stored.commit);
  for (const JsonValue table : root["tables"]) {
    stored.tables[std::string(table["id"].text())] = {.rows = static_cast<std::uint64_t>(number(table["rows"])),
                                                      .earlier_rows = static_cast<std::uint64_t>(number(table["earlier"])),
                                                      .done = table["rows"].exists(),
                                                      .reload = table["reload"].exists(),
                                                      .is_settled = table["settled"].exists()};
  }
  // Those releases did not store the end of a read. Starting a finished one over would replace tables that may be in use by now.
  const auto is_done = [](const auto& entry) { return entry.second.done; };
  stored.is_finished = root["finished"].as_bool().value_or(std::ranges::all_of(stored.tables, is_done));
  OneTimeState state{.rows = static_cast<std::uint64_t>(number(root["rows"])), .at_rest = root["at_rest"].as_bool().value_or(false)};
  state.set(std::move(stored));
  if (auto key = decode_key(root["cursor"]); key && !key->empty())
    state.cursor = std::make_shared<const std::vector<std::string>>(*std::move(key));
  return state;
}

}  // namespace sluice::cdc
