// SPDX-License-Identifier: Apache-2.0
#include "table_settings.hpp"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <utility>

#include "column_declaration.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr auto kInternalCollections = std::to_array<const char*>({"system.*", "tmp.agg_out.*", "tmp.mr.*", "tmp?????.renameCollection*",
                                                                  "tmp?????.convertToCapped.*", "sluice_checkpoints", "sluice_reload_*"});

void refuse_settings(std::initializer_list<std::pair<std::string_view, bool>> settings, std::string_view reason, std::string_view cure) {
  for (const auto& [name, is_set] : settings) {
    if (is_set) throw ConfigError(fmt::format("/{}", name), fmt::format("`{}` {}", name, reason), fmt::format("Remove it, or {}.", cure));
  }
}

}  // namespace

void bind_table_settings(Binding<Settings>& b) {
  b.optional("tables", &Settings::tables, {}, {.min = 0, .max = 10'000},
             "Collections of a mirror, as names or patterns with `*`. Empty selects all.");
  b.optional("exclude_tables", &Settings::exclude_tables, {}, {.min = 0, .max = 10'000},
             "Collections that a mirror leaves out, as names or patterns.");
  b.optional("columns", &Settings::columns, {}, {.min = 0, .max = 10'000},
             R"(Typed columns of a mirror's tables, such as `"orders.city" = "string from customer.city"`.)");
  b.optional("plain_values", &Settings::plain_values, false,
             "With the format `simplified`, a new mirror spells a value the same in `_id` and `doc`, and adds `_id_type` to the key.");
  b.optional("snapshot_only", &Settings::snapshot_only, false,
             "Read each collection of a mirror once, and capture no changes. It also reads a standalone server.");
  b.optional("split_events", &Settings::split_events, false,
             "Split a row above `max_record_bytes` into parts, which only a mirror sink joins.");
  b.optional("raw_bson", &Settings::raw_bson, false,
             "Send a mirror's documents as BSON, which `mongodb_sink` stores unchanged, instead of the column `doc`.");
}

void validate_table_settings(const Settings& settings) {
  if (!settings.sends_tables()) {
    return refuse_settings({{"tables", !settings.tables.empty()},
                            {"exclude_tables", !settings.exclude_tables.empty()},
                            {"columns", !settings.columns.empty()},
                            {"plain_values", settings.plain_values},
                            {"snapshot_only", settings.snapshot_only},
                            {"split_events", settings.split_events},
                            {"raw_bson", settings.raw_bson}},
                           "applies only to a mirror", R"(set `envelope = "sluice"`)");
  }
  refuse_settings({{"pipeline", !settings.stages().empty()},
                   {"snapshot", !settings.snapshot},
                   {"full_document", settings.full_document != Image::kLookup},
                   {"pre_image", settings.pre_image != Image::kOff},
                   {"json_format", settings.json_format == JsonFormat::kLegacy},
                   {"connect_schemas", settings.connect_schemas},
                   {"heartbeat_interval", settings.heartbeat_interval != Duration()}},
                  "cannot have this value in a mirror", R"(set `envelope = "change"` to store MongoDB's events instead)");
  const std::string database = mirrored_database(settings);
  if (database.empty() || database == "admin" || database == "config" || database == "local")
    throw ConfigError("/database", "a mirror needs one database, other than admin, config and local", "Set `database`.");
  for (const auto& [collection, columns] : parse_columns(settings.columns)) {
    if (!selects_collection(settings, collection)) {
      throw ConfigError("/columns", fmt::format("`columns` names the collection {}, which the source does not read", collection),
                        "Remove its columns, or select it.");
    }
  }
}

std::string mirrored_database(const Settings& settings) {
  if (!settings.database.empty()) return settings.database;
  const mongodb::Uri uri = settings.uri();
  const char* const name = mongoc_uri_get_database(uri.get());
  return name == nullptr ? "" : name;
}

bool selects_collection(const Settings& settings, const std::string& name) {
  const auto is_internal = [&](const char* pattern) { return fnmatch(pattern, name.c_str(), 0) == 0; };
  const auto matches = [&](const std::string& pattern) { return pattern == name || fnmatch(pattern.c_str(), name.c_str(), 0) == 0; };
  return (settings.collection.empty() || settings.collection == name) && std::ranges::none_of(kInternalCollections, is_internal) &&
         (settings.tables.empty() || std::ranges::any_of(settings.tables, matches)) &&
         std::ranges::none_of(settings.exclude_tables, matches);
}

// DocumentRows applies `split_events`, because the emitter's advice names settings that this source lacks.
cdc::CaptureSettings emitter_settings(const Settings& settings) {
  cdc::CaptureSettings capture;
  capture.snapshot_only = settings.snapshot_only;
  capture.snapshot_as_reload = true;
  capture.tombstones = settings.tombstones;
  capture.full_schema = true;
  capture.large_events = cdc::LargeEvents::kSplit;
  capture.mirror_protocol = 2;
  return capture;
}

}  // namespace sluice::mongodb_source
