// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/load_settings.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <stdexcept>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>

namespace sluice::sql {
namespace {

// A load's id has 24 hexadecimal digits. The first 8 are its start in Unix seconds.
std::optional<std::int64_t> start_of_load(std::string_view table) {
  constexpr std::size_t kIdDigits = 24;
  if (!table.starts_with(kStagingPrefix)) return std::nullopt;
  const std::string_view id = table.substr(kStagingPrefix.size(), kIdDigits);
  if (id.size() != kIdDigits || id.find_first_not_of("0123456789abcdef") != std::string_view::npos) return std::nullopt;
  return std::stoll(std::string(id.substr(0, 8)), nullptr, 16);
}

LedgerSettings ledger_settings_of(JsonValue ledger) {
  std::vector<std::string> tables;
  for (const JsonValue name : ledger["source_tables"]) tables.emplace_back(name.text());
  return {.directory = std::string(ledger["directory"].text()),
          .entries_max = static_cast<std::uint64_t>(ledger["entries_max"].as_int64().value_or(0)),
          .is_required = ledger["is_required"].as_bool() == true,
          .has_files = ledger["has_files"].as_bool() == true,
          .skips_files = ledger["skips_files"].as_bool() == true,
          .forgets = ledger["forgets"].as_bool() == true,
          .last_entry = static_cast<std::uint64_t>(ledger["last_entry"].as_int64().value_or(0)),
          .source = std::string(ledger["source"].text()),
          .lists_others = ledger["lists_others"].as_bool() == true,
          .source_tables = std::move(tables)};
}

LoadSettings load_settings_of(JsonValue root) {
  constexpr auto kModes = std::to_array<std::string_view>({"create", "append", "replace", "upsert"});
  const auto* const mode = std::ranges::find(kModes, root["mode"].text());
  if (mode == kModes.end()) throw std::invalid_argument("`mode` must be create, append, replace or upsert");
  LoadSettings load{.is_set = true,
                    .mode = static_cast<LoadMode>(mode - kModes.begin()),
                    .retype = root["retype"].as_bool().value_or(false),
                    .resumed = root["resumed"].as_bool().value_or(false),
                    .direct = root["direct"].as_bool().value_or(false),
                    .ledger = ledger_settings_of(root["ledger"])};
  for (const JsonValue name : root["key"]) load.key.emplace_back(name.text());
  for (const JsonValue column : root["columns"]) {
    load.columns.push_back({.name = std::string(column["name"].text()),
                            .type = parse_type(column["type"].text()),
                            .is_new = column["is_new"].as_bool().value_or(false),
                            .is_inferred = column["is_inferred"].as_bool().value_or(false),
                            .retype = column["retype"].as_bool().value_or(false)});
    if (column["is_interval"].as_bool() == true) load.columns.back().type.notation = {.kind = Notation::Kind::kInterval};
  }
  if (load.mode == LoadMode::kUpsert && load.key.empty()) throw std::invalid_argument("an upsert needs `key`");
  if (load.mode == LoadMode::kUpsert) load.ledger.upsert_key = load.key;
  for (const JsonValue name : root["unloaded"]) load.ledger.unloaded.emplace_back(name.text());
  load.ledger.is_direct = load.direct;
  return load;
}

}  // namespace

LoadSettings LoadSettings::parse(std::string_view json) {
  if (json.empty()) return {};
  try {
    JsonDocument document;
    return load_settings_of(document.parse(json));
  } catch (const std::exception& error) {
    throw ConfigError("/load", std::string("`load` is not valid: ") + error.what());
  }
}

std::string staging_name(std::string_view connector) {
  return std::string(kStagingPrefix).append(connector.substr(connector.rfind('_') + 1));
}

bool is_abandoned_staging(std::string_view table, std::string_view connector) {
  constexpr std::int64_t kWeekSeconds = 604'800;
  const std::optional<std::int64_t> then = start_of_load(table);
  const std::optional<std::int64_t> now = start_of_load(staging_name(connector));
  return then && now && *now - *then > kWeekSeconds;
}

bool LoadSettings::sends_text(std::string_view column) const {
  return std::ranges::any_of(columns, [&](const LoadColumn& each) { return each.type.kind == TypeKind::kOther && each.name == column; });
}

}  // namespace sluice::sql
