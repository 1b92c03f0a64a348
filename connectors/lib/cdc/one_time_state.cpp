// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/one_time_state.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/cdc/stored_key.hpp"

namespace sluice::cdc {

void OneTimeState::set(Job changed) {
  std::string tables;
  for (const auto& [id, table] : changed.tables) {
    tables += fmt::format(R"({}{{"id":{}{}{}{}{}}})", tables.empty() ? "" : ",", json_quote(id),
                          table.done ? fmt::format(R"(,"rows":{})", table.rows) : "",
                          table.earlier_rows > table.rows ? fmt::format(R"(,"earlier":{})", table.earlier_rows) : "",
                          table.reload ? R"(,"reload":true)" : "", table.is_settled ? R"(,"settled":true)" : "");
  }
  changed.encoded =
      fmt::format(R"({{"snapshot_only":true,"scope":{},"generation":{},"commit":{},"tables":[{}],"current":{},"version":{},"signature":{})",
                  json_quote(changed.scope), json_quote(changed.generation), changed.commit, tables, json_quote(changed.current),
                  changed.version, changed.signature);
  changed.encoded += fmt::format(R"(,"snapshot":{},"restarts":{},"failures":{},"finished":{},"mixed":{})", json_quote(changed.snapshot),
                                 changed.restarts, changed.failures, changed.is_finished, changed.is_mixed);
  if (changed.has_continued) changed.encoded += R"(,"continued":true)";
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
  return fmt::format(R"({},"rows":{},"cursor":{},"at_rest":{}}})", job->encoded, rows, cursor ? encode_key(*cursor) : "[]", at_rest);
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
