// SPDX-License-Identifier: Apache-2.0
#include "runtime/changes/settings.hpp"

#include <algorithm>
#include <array>

#include "runtime/changes/json_fields.hpp"

namespace sluice::changes {
namespace {

namespace json = boost::json;

std::string format_type(const json::value& format) {
  return format.is_object() ? text_of(format, "type") : text_of(format);
}

bool edits_only_values(json::value step) {
  constexpr auto kEditors = std::to_array<std::string_view>(
      {"add_fields", "update_fields", "delete_fields", "rename_fields", "cast", "timestamp", "mask", "hash"});
  if (std::ranges::count(kEditors, text_of(step, "type")) == 0) return false;
  step.get_object().erase("when");
  const std::string text = json::serialize(step);
  return !text.contains("$topic") && !text.contains("$headers") && !text.contains(R"("source")") && !text.contains(R"("source.)");
}

}  // namespace

bool expects_changes(std::string_view plugin_config, std::string_view transforms) {
  const json::value chain = parse_or_null(transforms);
  const json::value& format = field_of(chain, "input_format");
  return format_type(format) == "connect_json" || field_of(format, "connect_types") == true ||
         text_of(parse_or_null(plugin_config), "mode") == "cdc";
}

bool routes_outbox(std::string_view transforms) {
  const json::value chain = parse_or_null(transforms);
  return std::ranges::any_of(items_of(chain, "transforms"),
                             [](const json::value& step) { return text_of(step, "type") == "route_outbox"; });
}

bool keeps_tables(std::string_view transforms) {
  const json::value chain = parse_or_null(transforms);
  const auto is_json = [&](std::string_view name) { return !has_field(chain, name) || format_type(field_of(chain, name)) == "json"; };
  return is_json("input_format") && is_json("output_format") && std::ranges::all_of(items_of(chain, "transforms"), edits_only_values);
}

bool marks_snapshots(std::string_view plugin_config) {
  const json::value settings = parse_or_null(plugin_config);
  const auto is_on = [&](std::string_view name) { return !has_field(settings, name) || field_of(settings, name) == true; };
  return is_on("snapshot") && is_on("truncate_events") && (!has_field(settings, "envelope") || text_of(settings, "envelope") == "sluice");
}

bool is_in_mirror_mode(std::string_view plugin_config, std::string_view schema) {
  const json::value described = parse_or_null(schema);
  const json::value& mode = field_of(field_of(described, "properties"), "mode");
  const std::string chosen = text_of(parse_or_null(plugin_config), "mode");
  return mode.is_null() || (chosen.empty() ? text_of(mode, "default") : chosen) == "cdc";
}

bool replaces_rows(std::string_view plugin_config, bool lists_tables) {
  const json::value settings = parse_or_null(plugin_config);
  const std::string mode = text_of(settings, "mode");
  const bool is_export = !text_of(settings, "export").empty() || !text_of(settings, "export_key").empty();
  return field_of(settings, "apply_truncates") != false && (lists_tables || mode == "cdc" || mode == "snapshot" || is_export);
}

}  // namespace sluice::changes
