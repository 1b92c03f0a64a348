// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/preset.hpp"

#include <algorithm>
#include <span>
#include <vector>

#include <boost/json.hpp>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/embedded_file.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/toml/toml_reader.hpp"

namespace sluice::embedded {
std::span<const EmbeddedFile> init_presets();
}

namespace sluice::app {
namespace json = boost::json;
namespace {

// Returns null if there is no such file.
Result<json::value> read_preset_file(std::string_view name) {
  const auto all = embedded::init_presets();
  const auto file = std::ranges::find(all, name, &EmbeddedFile::name);
  if (file == all.end()) return json::value();
  const auto tree = config::parse_toml(file->contents, std::string(name));
  if (!tree) return fail(Errc::kInternal, config::to_string(tree.error()));
  std::vector<config::Finding> findings;
  return json::parse(config::to_plugin_config(*tree, findings).json);
}

json::object without_references(const json::value& table) {
  json::object kept;
  if (!table.is_object()) return kept;
  for (const auto& member : table.get_object()) {
    if (!json::serialize(member.value()).contains("${")) kept[member.key()] = member.value();
  }
  return kept;
}

}  // namespace

Result<Preset> find_preset(std::string_view connector) {
  SLUICE_TRY(const json::value presets, read_preset_file("presets.toml"));
  json::value found = value_field(presets, connector);
  if (found.is_null()) {
    SLUICE_TRY(found, read_preset_file(connector));
  }
  const auto text = [&](std::string_view key) { return value_field(found, key).is_string() ? text_field(found, key) : ""; };
  std::vector<std::string> unique_names;
  if (const json::value names = value_field(found, "unique_names"); names.is_array())
    unique_names = json::value_to<std::vector<std::string>>(names);
  return Preset{.plugin_config = without_references(value_field(found, "plugin_config")),
                .batching = without_references(value_field(found, "batching")),
                .for_change_events = without_references(value_field(found, "for_change_events")),
                .for_mirror = without_references(value_field(found, "for_mirror")),
                .for_source = without_references(value_field(found, "for_source")),
                .mirrors = value_field(found, "mirrors") == true,
                .whole_transactions = value_field(found, "whole_transactions") == true,
                .change_topics = text("change_topics"),
                .unique_names = std::move(unique_names),
                .directory = text("directory"),
                .ordering = text("ordering")};
}

}  // namespace sluice::app
