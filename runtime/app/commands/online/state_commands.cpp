// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/state_commands.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/client/client.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/offline/stored_dead_letters.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/daemon/recovery_log.hpp"
#include "runtime/app/daemon/runtime_dir.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/definitions/stored_connectors.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/store/native/native_store.hpp"

namespace sluice::app {
namespace {

std::string source_key_among(const std::set<std::string>& keys, const std::string& name) {
  return !keys.contains(name) && keys.contains(name + "_source") ? name + "_source" : name;
}

// The daemon could not open the files that another user, such as root, adds to its log.
Result<void> check_data_dir_owner(const std::filesystem::path& data_dir) {
  struct stat status{};
  if (::stat((data_dir / "LOCK").c_str(), &status) != 0 || status.st_uid == ::geteuid()) return {};
  return fail(Errc::kInvalidArgument,
              fmt::format("the log in {} belongs to user {}; run the command as that user, or start the daemon first", data_dir.string(),
                          status.st_uid));
}

// The next three return the source's key.
Result<std::string> choose_state_in_daemon(const ServerOptions& server, const std::string& name, pipeline::StateChoice choice) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto listed, remote.get("/api/v1/connectors"));
  std::set<std::string> keys;
  for (const boost::json::value& row : array_field(listed, "connectors")) keys.insert(text_field(row, "key"));
  std::string key = source_key_among(keys, name);
  SLUICE_CHECK(remote.post(connector_target(key) + (choice == pipeline::StateChoice::kKeep ? "/state/keep" : "/state/reset"),
                           boost::json::object()));
  return key;
}

Result<std::string> choose_state_in_store(const store::Store& store, const config::DaemonConfig& daemon, const std::string& name,
                                          pipeline::StateChoice choice) {
  const config::SchemaSource schemas = schemas_of(make_plugin_catalog(daemon, {}));
  definitions::StoredConnectors stored(store.definitions, schemas);
  SLUICE_CHECK(stored.refresh(daemon));
  const pipeline::DesiredState all =
      stored.merge(pipeline::to_desired_state(config::load_connectors(daemon, config::process_environment(), schemas)));
  std::set<std::string> keys;
  for (const auto& connector : all.connectors) keys.insert(connector.config.key);
  for (const auto& rejected : all.rejected) keys.insert(rejected.key);
  std::string key = source_key_among(keys, name);
  for (const auto& connector : all.connectors) {
    if (connector.config.key != key) continue;
    bool needs_restart = false;
    SLUICE_CHECK(pipeline::choose_state(store, connector.config, Epoch{}, choice, needs_restart));
    return key;
  }
  for (const auto& rejected : all.rejected) {
    if (rejected.key == key) return fail(config::Errc::kInvalid, rejected.message);
  }
  return fail(pipeline::Errc::kConnectorNotFound,
              fmt::format("no connector has the key \"{}\"; the keys are: {}", name, fmt::join(keys, ", ")));
}

Result<std::string> choose_state_anywhere(const ServerOptions& server, const std::string& name, pipeline::StateChoice choice) {
  auto online = choose_state_in_daemon(server, name, choice);
  if (online || !online.error().is(http::Errc::kNoDaemon) || !server.server.empty()) return online;
  SLUICE_TRY(const auto daemon, config::load_daemon_config(server.config, config::process_environment()));
  if (daemon.cluster || daemon.kafka || !holds_standalone_log(daemon.data_dir)) return online;
  SLUICE_CHECK(check_data_dir_owner(daemon.data_dir));
  SLUICE_TRY(const auto embedded,
             node::Node::open({.data_dir = daemon.data_dir.string(),
                               .runtime_dir = daemon.runtime_dir.empty() ? default_runtime_dir() : daemon.runtime_dir.string(),
                               .verify_sealed = false,
                               .scrub_bytes_per_second = 0}));
  log_recovery(embedded->recovery(), logging::Logger());
  client::Client client(*embedded);
  auto key = choose_state_in_store(*store::make_native_store(client), daemon, name, choice);
  SLUICE_CHECK(embedded->close(client::kOperationDeadline));
  return key;
}

}  // namespace

Result<ExitCode> state_choose(const Console& console, const ServerOptions& server, const std::string& name, pipeline::StateChoice choice) {
  SLUICE_TRY(const std::string key, choose_state_anywhere(server, name, choice));
  const bool keeps = choice == pipeline::StateChoice::kKeep;
  console.print_result(boost::json::object{{"connector", key}, {"position", keeps ? "kept" : "reset"}},
                       fmt::format("{} will {}\n", key, keeps ? "continue from its stored position" : "start over"));
  return ExitCode::kOk;
}

}  // namespace sluice::app
