// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <sluice/abi/actions.h>
#include <boost/json.hpp>
#include <sluice/base64.hpp>

#include "runtime/base/text.hpp"
#include "runtime/pipeline/supervisor/crash_journal.hpp"
#include "runtime/pipeline/supervisor/detached_action.hpp"
#include "runtime/pipeline/supervisor/existing_tables.hpp"
#include "runtime/pipeline/supervisor/supervisor_impl.hpp"
#include "runtime/plugin/loaded_plugin.hpp"

namespace sluice::pipeline {
namespace {

// A detached action returns this to be called again with its source's stored state.
constexpr std::string_view kNeedsSourceState = R"({"needs":"source_state"})";

// The caller's text is kept, so that its numbers stay exact.
std::string with_argument(std::string_view arguments, std::string_view name, std::string_view json) {
  const std::string_view members = arguments.substr(arguments.find('{') + 1);
  return fmt::format(R"({{"{}":{}{}{})", name, json, members.find('"') == std::string_view::npos ? "" : ",", members);
}

std::string with_source_state(std::string_view arguments, const SourceStates& states) {
  const auto whole = states.newest.find("");
  return with_argument(arguments, "source_state",
                       fmt::format(R"("{}")", whole == states.newest.end() ? "" : base64_encode(as_text(whole->second.bytes))));
}

// Returns the key of the connector whose result an action needs, or an empty text. A connector can trust `sluice_relayed`, because no
// caller may pass it.
Result<std::string> take_relay(std::string& arguments) {
  boost::system::error_code invalid;
  boost::json::value parsed = boost::json::parse(arguments, invalid);
  if (invalid || !parsed.is_object()) return fail(sluice::Errc::kInvalidArgument, "the arguments of an action must be a JSON object");
  boost::json::object& members = parsed.get_object();
  if (members.contains("sluice_relayed"))
    return fail(sluice::Errc::kInvalidArgument, "only the daemon may pass the argument sluice_relayed");
  const boost::json::value* const relay = members.if_contains("sluice_relay");
  if (relay == nullptr || !relay->is_string()) return "";
  std::string key(relay->get_string());
  members.erase("sluice_relay");
  arguments = boost::json::serialize(members);
  return key;
}

// Inspection runs none of the plugin's code in this process.
Result<plugin::PluginDescription> describe_plugin(const Supervisor::Options& options, const config::ConnectorConfig& config,
                                                  const ConnectorPlugin* running) {
  if (const auto kept = running != nullptr ? running->kept() : nullptr) return kept->description();
  if (!options.load) return options.plugins->inspect(plugin_file_of(config));
  SLUICE_TRY(const auto loaded, options.load(config.plugin));
  return loaded->description();
}

}  // namespace

Result<plugin::ConnectorDescriptor> Supervisor::descriptor(const std::string& key) const {
  SLUICE_TRY(const auto config, impl_->config_of(key));
  SLUICE_TRY(auto description, describe_plugin(impl_->options, config, impl_->plugin_of(key).get()));
  const bool is_sink = config.type == config::ConnectorType::kSink;
  std::erase_if(description.connectors, [&](const plugin::ConnectorDescriptor& connector) {
    return connector.is_sink != is_sink || (!config.connector.empty() && connector.id != config.connector);
  });
  if (description.connectors.size() == 1) return std::move(description.connectors.front());
  return fail(plugin::Errc::kNoSuchConnector, fmt::format("the definition of {} selects no single connector of {}", key, config.plugin));
}

Result<plugin::ActionDescriptor> Supervisor::find_action(const std::string& key, std::string_view name) const {
  SLUICE_TRY(const auto connector, descriptor(key));
  if (const plugin::ActionDescriptor* const action = connector.action(name)) return *action;
  std::string names;
  for (const plugin::ActionDescriptor& action : connector.actions) names += (names.empty() ? "" : ", ") + action.name;
  return fail(Errc::kNoSuchAction,
              fmt::format("{} ({}) has no action '{}'; {}", key, connector.id, clean_text(name, SLUICE_ACTION_NAME_MAX_BYTES),
                          names.empty() ? "it has no actions" : "its actions are " + names));
}

Result<std::shared_ptr<plugin::LoadedPlugin>> Supervisor::Impl::action_plugin(const std::string& key) {
  std::unique_lock lock(mutex);
  const std::shared_ptr<ActionPlugin> slot = action_plugins.try_emplace(key, std::make_shared<ActionPlugin>()).first->second;
  lock.unlock();
  const std::lock_guard loading(slot->mutex);
  if (!slot->loaded) {
    // Read after the slot was taken: a reload in between discards the slot.
    SLUICE_TRY(const auto config, config_of(key));
    SLUICE_TRY(slot->loaded, load_for(config, plugin_of(key))(config.plugin));
  }
  return slot->loaded;
}

Result<void> Supervisor::Impl::check_not_quarantined(const config::ConnectorConfig& config, std::string_view action) const {
  if (config.isolation != config::Isolation::kInProcess || !options.crashes || !options.crashes->held(config.key)) return {};
  return fail(Errc::kQuarantined, fmt::format("{} is quarantined, so it cannot run action '{}'", config.key, action));
}

plugin::CallResult<std::string> Supervisor::Impl::match_tables(const config::ConnectorConfig& source, const std::stop_token& stop) const {
  std::vector<config::ConnectorConfig> sinks;
  const auto add = [&](const config::ConnectorConfig& config) {
    if (config.type == config::ConnectorType::kSink && config.enabled) sinks.push_back(config);
  };
  {
    const std::lock_guard lock(mutex);
    for (const auto& [key, connector] : defined) add(connector.config);
    std::ranges::for_each(unplaced, add);
  }
  const auto load = [this](const config::ConnectorConfig& config) -> Result<std::shared_ptr<plugin::LoadedPlugin>> {
    SLUICE_CHECK(check_not_quarantined(config, kMatchTablesAction));
    return load_for(config, plugin_of(config.key))(config.plugin);
  };
  return match_existing_tables(source, sinks, {.load = load, .stop = stop, .is_one_off = options.is_one_off});
}

ActionResult Supervisor::act(const std::string& key, const plugin::ActionDescriptor& action, std::string arguments,
                             const ActionWait& wait) {
  SLUICE_TRY(const std::string relay, take_relay(arguments));
  if (!relay.empty()) {
    SLUICE_TRY(const auto theirs, find_action(relay, action.name));
    if (theirs.changes_data && !action.changes_data)
      return fail(sluice::Errc::kInvalidArgument, "this action cannot relay one that changes data");
    ActionResult relayed = act(relay, theirs, arguments, wait);
    if (!relayed || !*relayed) return relayed;
    arguments = with_argument(arguments, "sluice_relayed", **relayed);
  }
  const plugin::ActionCall call{action.name, std::move(arguments)};
  if (!action.is_detached) {
    SLUICE_TRY(const auto crew, impl_->find(key));
    return crew.first().act(call, wait);
  }
  SLUICE_TRY(const auto config, impl_->config_of(key));
  SLUICE_CHECK(impl_->check_not_quarantined(config, action.name));
  SLUICE_TRY(const auto loaded, impl_->action_plugin(key));
  ActionResult result = run_detached(loaded, config, call, wait);
  if (!result || !*result || **result != kNeedsSourceState) return result;
  SLUICE_TRY(const auto states, source_states(key));
  return run_detached(loaded, config, {call.name, with_source_state(call.arguments, states)}, wait);
}

}  // namespace sluice::pipeline
