// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/state_commands.hpp"

#include <set>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/offline/stopped_log.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {
namespace {

Result<void> choose_state_in_daemon(const ServerOptions& server, const std::string& key, pipeline::StateChoice choice) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_CHECK(remote.post(connector_target(key) + (choice == pipeline::StateChoice::kKeep ? "/state/keep" : "/state/reset"),
                           boost::json::object()));
  return {};
}

Result<void> choose_state_in_store(const store::Store& store, const pipeline::DesiredState& all, const std::string& key,
                                   pipeline::StateChoice choice) {
  std::set<std::string> keys;
  for (const auto& connector : all.connectors) keys.insert(connector.config.key);
  for (const auto& rejected : all.rejected) keys.insert(rejected.key);
  for (const auto& connector : all.connectors) {
    if (connector.config.key != key) continue;
    bool needs_restart = false;
    SLUICE_CHECK(pipeline::choose_state(store, connector.config, Epoch{}, choice, needs_restart));
    return {};
  }
  for (const auto& rejected : all.rejected) {
    if (rejected.key == key) return fail(config::Errc::kInvalid, rejected.message);
  }
  return fail(pipeline::Errc::kConnectorNotFound,
              fmt::format("no connector has the key \"{}\"; the keys are: {}", key, fmt::join(keys, ", ")));
}

Result<void> choose_state_anywhere(const ServerOptions& server, const std::string& key, pipeline::StateChoice choice) {
  auto online = choose_state_in_daemon(server, key, choice);
  if (online || !online.error().is(http::Errc::kNoDaemon) || !server.server.empty()) return online;
  const auto choose = [&](const store::Store& store, const pipeline::DesiredState& all) {
    return choose_state_in_store(store, all, key, choice);
  };
  SLUICE_TRY(const bool has_log, change_stopped_log(server.config, choose));
  return has_log ? Result<void>() : online;
}

}  // namespace

Result<ExitCode> state_choose(const Console& console, const ServerOptions& server, const std::string& key, pipeline::StateChoice choice) {
  SLUICE_CHECK(choose_state_anywhere(server, key, choice));
  const bool keeps = choice == pipeline::StateChoice::kKeep;
  console.print_result(boost::json::object{{"connector", key}, {"position", keeps ? "kept" : "reset"}},
                       fmt::format("{} will {}\n", key, keeps ? "continue from its stored position" : "start over"));
  return ExitCode::kOk;
}

}  // namespace sluice::app
