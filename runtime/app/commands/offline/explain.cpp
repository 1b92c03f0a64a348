// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <filesystem>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/offline/offline.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/app/error_catalog.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/app/version.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

struct ExplainedCode {
  ErrorKind kind;
  std::string explanation;
  std::vector<std::string> plugins{};  // the plugins that declare it; empty for a code of the daemon
};

struct KnownCodes {
  std::map<std::string, ExplainedCode> by_name;
  std::vector<std::pair<std::filesystem::path, Error>> skipped;  // unusable plugins, or the default configuration file
};

// The daemon's explanation of a code wins, then that of the first plugin on the search path.
void add_plugin_codes(KnownCodes& known, const plugin::PluginDescription& plugin) {
  for (const plugin::CodeDescriptor& code : plugin.codes) {
    if (find_error(code.name) != nullptr) continue;
    auto& plugins = known.by_name.try_emplace(code.name, ExplainedCode{code.kind, code.explanation}).first->second.plugins;
    if (std::ranges::find(plugins, plugin.id) == plugins.end()) plugins.push_back(plugin.id);
  }
}

// Fails only if the user named a configuration file that cannot be loaded.
Result<KnownCodes> known_codes(const PluginPlaces& places) {
  KnownCodes known;
  for (const ErrorInfo* info : error_catalog())
    known.by_name.emplace(info->name, ExplainedCode{info->kind, std::string(info->explanation)});
  auto daemon = daemon_config_of(places);
  if (!daemon) {
    if (places.config_given) return std::unexpected(std::move(daemon).error());
    known.skipped.emplace_back(places.config, daemon.error());
    daemon = config::DaemonConfig();
    daemon->plugin_path = places.search;
  }
  for (const auto& [file, described] : make_plugin_catalog(*daemon, {})->list()) {
    if (described) {
      add_plugin_codes(known, *described);
    } else {
      known.skipped.emplace_back(file, described.error());
    }
  }
  return known;
}

json::object code_json(const std::string& name, const ExplainedCode& code) {
  return {{"code", name},
          {"kind", to_string(code.kind)},
          {"explanation", code.explanation},
          {"plugins", json::array(code.plugins.begin(), code.plugins.end())}};
}

ExitCode print_code(const Console& console, const std::string& name, const ExplainedCode& code) {
  console.print_result(code_json(name, code), fmt::format("{} ({})\n{}\n", name, to_string(code.kind), code.explanation));
  return ExitCode::kOk;
}

ExitCode list_codes(const Console& console, const KnownCodes& known) {
  for (const auto& [file, error] : known.skipped) {
    if (error.is(plugin::Errc::kNoInterpreter)) continue;  // Python is optional
    console.warn(fmt::format("codes may be missing, because {} was skipped: {}", file.string(), error.message()));
  }
  json::array rows;
  Table table({"CODE", "KIND", "EXPLANATION"});
  for (const auto& [name, code] : known.by_name) {
    rows.push_back(code_json(name, code));
    const std::size_t stop = code.explanation.find(". ");
    table.add(
        {name, std::string(to_string(code.kind)), stop == std::string::npos ? code.explanation : code.explanation.substr(0, stop + 1)});
  }
  console.print_result(json::object{{"errors", std::move(rows)}}, table.text());
  return ExitCode::kOk;
}

std::string unknown_code_message(const std::string& name, const KnownCodes& known) {
  std::vector<std::string_view> names;
  names.reserve(known.by_name.size());
  for (const auto& entry : known.by_name) names.emplace_back(entry.first);
  const std::string_view nearest = nearest_error(name, names);
  const std::string advice = nearest.empty() ? "if a connector reported it, install its plugin or pass --config or --plugin-path."
                                             : fmt::format("did you mean '{}'?", nearest);
  std::string skipped;
  for (const auto& entry : known.skipped) skipped += fmt::format("{}{}", skipped.empty() ? "" : ", ", entry.first.string());
  if (!skipped.empty()) skipped = fmt::format(" Skipped {}; `sluice plugin list` says why.", skipped);
  return fmt::format("unknown error code '{}'; {}{} `sluice explain` lists all codes", name, advice, skipped);
}

}  // namespace

Result<ExitCode> explain(const Console& console, const PluginPlaces& places, const std::string& code) {
  if (const ErrorInfo* info = find_error(code)) return print_code(console, code, {info->kind, std::string(info->explanation)});
  SLUICE_TRY(const KnownCodes known, known_codes(places));
  if (code.empty()) return list_codes(console, known);
  const auto found = known.by_name.find(code);
  if (found == known.by_name.end()) return fail(Errc::kNotFound, unknown_code_message(code, known));
  return print_code(console, code, found->second);
}

Result<ExitCode> show_version(const Console& console) {
  if (!console.json()) {
    console.print(fmt::format("sluice {}\n", version()));
    return ExitCode::kOk;
  }
  json::object out;
  out["version"] = version();
  out["compiler"] = compiler();
  out["sanitizers"] = sanitizers();
  console.print_json(out);
  return ExitCode::kOk;
}

}  // namespace sluice::app
