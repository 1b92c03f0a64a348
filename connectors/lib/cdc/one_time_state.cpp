// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/one_time_state.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/cdc/stored_key.hpp"

namespace sluice::cdc {

void OneTimeState::set(Job changed) {
  std::string tables;
  for (const auto& [id, table] : changed.tables) {
    tables += fmt::format(R"({}{{"id":{}{}{}}})", tables.empty() ? "" : ",", json_quote(id),
                          table.done ? fmt::format(R"(,"rows":{})", table.rows) : "", table.reload ? R"(,"reload":true)" : "");
  }
  changed.encoded =
      fmt::format(R"({{"snapshot_only":true,"scope":{},"generation":{},"commit":{},"tables":[{}],"current":{},"version":{},"signature":{})",
                  json_quote(changed.scope), json_quote(changed.generation), changed.commit, tables, json_quote(changed.current),
                  changed.version, changed.signature);
  job = std::make_shared<const Job>(std::move(changed));
}

bool OneTimeState::is_done(const std::string& id) const {
  const auto found = job->tables.find(id);
  return found != job->tables.end() && found->second.done;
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
             .signature = number(root["signature"])};
  for (const JsonValue table : root["tables"]) {
    stored.tables[std::string(table["id"].text())] = {
        .rows = static_cast<std::uint64_t>(number(table["rows"])), .done = table["rows"].exists(), .reload = table["reload"].exists()};
  }
  OneTimeState state{.rows = static_cast<std::uint64_t>(number(root["rows"])), .at_rest = root["at_rest"].as_bool().value_or(false)};
  state.set(std::move(stored));
  if (auto key = decode_key(root["cursor"]); key && !key->empty())
    state.cursor = std::make_shared<const std::vector<std::string>>(*std::move(key));
  return state;
}

}  // namespace sluice::cdc
