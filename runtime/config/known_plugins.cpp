// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/known_plugins.hpp"

#include <algorithm>
#include <atomic>
#include <thread>
#include <tuple>

#include <fmt/format.h>

#include "runtime/config/suggest.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {

KnownPlugins ask_plugins(const std::set<WantedPlugin>& names, const SchemaSource& schemas) {
  KnownPlugins out;
  for (const WantedPlugin& name : names) out.emplace(name, std::vector<PluginConnector>{});
  std::vector<KnownPlugins::value_type*> asked;
  for (KnownPlugins::value_type& plugin : out) asked.push_back(&plugin);
  std::atomic<std::size_t> next = 0;
  const auto work = [&] {
    for (std::size_t i = next++; i < asked.size(); i = next++) asked[i]->second = std::apply(schemas, asked[i]->first);
  };
  {
    std::vector<std::jthread> workers;
    for (std::size_t i = 1; i < std::min(asked.size(), kPluginsAskedAtOnceMax); ++i) workers.emplace_back(work);
    work();
  }
  return out;
}

std::string plugin_relative_to(const std::string& file, const std::string& plugin) {
  if (!plugin.contains('/') || plugin.starts_with('/') || plugin.contains("${")) return plugin;
  return (std::filesystem::path(file).parent_path() / plugin).lexically_normal().string();
}

std::optional<PluginConnector> choose_connector(const KnownPlugins& plugins, const WantedPlugin& plugin, ConnectorType type,
                                                const std::string& id, const Tree& document, std::vector<Finding>& findings) {
  const auto refuse = [&](std::string_view key, const std::string& why) {
    const Tree* const at = document.find(key) != nullptr ? document.find(key) : document.find("plugin");
    const Finding finding = error_at(at->origin, fmt::format("the plugin `{}` {}", plugin.first, why));
    // Several ends of a job may name one plugin.
    if (std::ranges::count(findings, finding.message, &Finding::message) == 0) findings.push_back(finding);
    return std::nullopt;
  };
  const Result<std::vector<PluginConnector>>& offered = plugins.at(plugin);
  if (!offered) {
    // The code precedes the message, which may be cut. See is_plugin_timeout().
    const char* const when = offered.error().code() == "plugin.timeout" ? " yet [plugin.timeout]" : "";
    return refuse("plugin", fmt::format("cannot be used{}: {}", when, offered.error().message()));
  }
  const std::string_view kind = type == ConnectorType::kSink ? "sink" : "source";
  std::vector<std::string> ids;
  std::vector<std::string> others;
  for (const PluginConnector& connector : *offered) (connector.type == type ? ids : others).push_back(connector.id);
  if (ids.empty())
    return refuse("type", fmt::format("has no {}; it has {}", kind, others.empty() ? "nothing" : fmt::to_string(fmt::join(others, ", "))));
  if (id.empty() && ids.size() > 1)
    return refuse("plugin", fmt::format("has the {}s {}: select one with `connector = \"{}\"`", kind, fmt::join(ids, ", "), ids[0]));
  for (const PluginConnector& connector : *offered) {
    if (connector.type == type && (id.empty() || connector.id == id)) return connector;
  }
  std::string hint = did_you_mean(id, ids);
  if (hint.empty()) hint = fmt::format("; it has {}", fmt::join(ids, ", "));
  return refuse("connector", fmt::format("has no {} `{}`{}", kind, id, hint));
}

}  // namespace sluice::config
