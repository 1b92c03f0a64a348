// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/stopped_log.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>

#include "core/client/client.hpp"
#include "runtime/app/commands/offline/stored_dead_letters.hpp"
#include "runtime/app/daemon/recovery_log.hpp"
#include "runtime/app/daemon/runtime_dir.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/definitions/stored_connectors.hpp"
#include "runtime/store/native/native_store.hpp"

namespace sluice::app {
namespace {

// The daemon could not open the files that another user, such as root, adds to its log.
Result<void> check_data_dir_owner(const std::filesystem::path& data_dir) {
  struct stat status{};
  if (::stat((data_dir / "LOCK").c_str(), &status) != 0 || status.st_uid == ::geteuid()) return {};
  return fail(Errc::kInvalidArgument,
              fmt::format("the log in {} belongs to user {}; run the command as that user, or start the daemon first", data_dir.string(),
                          status.st_uid));
}

Result<void> change_with_connectors(const store::Store& store, const config::DaemonConfig& daemon, const StoppedLogChange& change) {
  const config::SchemaSource schemas = schemas_of(make_plugin_catalog(daemon, {}));
  definitions::StoredConnectors stored(store.definitions, schemas);
  SLUICE_CHECK(stored.refresh(daemon));
  const pipeline::DesiredState all =
      stored.merge(pipeline::to_desired_state(config::load_connectors(daemon, config::process_environment(), schemas)));
  return change(store, all);
}

}  // namespace

Result<bool> change_stopped_log(const std::filesystem::path& config_file, const StoppedLogChange& change) {
  SLUICE_TRY(const auto daemon, config::load_daemon_config(config_file, config::process_environment()));
  if (daemon.cluster || daemon.kafka || !holds_standalone_log(daemon.data_dir)) return false;
  SLUICE_CHECK(check_data_dir_owner(daemon.data_dir));
  SLUICE_TRY(const auto embedded,
             node::Node::open({.data_dir = daemon.data_dir.string(),
                               .runtime_dir = daemon.runtime_dir.empty() ? default_runtime_dir() : daemon.runtime_dir.string(),
                               .verify_sealed = false,
                               .scrub_bytes_per_second = 0}));
  log_recovery(embedded->recovery(), logging::Logger());
  client::Client client(*embedded);
  const auto changed = change_with_connectors(*store::make_native_store(client), daemon, change);
  SLUICE_CHECK(embedded->close(client::kOperationDeadline));
  SLUICE_CHECK(changed);
  return true;
}

}  // namespace sluice::app
