// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include <sluice/os/file_descriptor.hpp>

#include "runtime/app/daemon/connector_files.hpp"
#include "runtime/app/daemon/credential_watch.hpp"
#include "runtime/app/daemon/directory_watch.hpp"
#include "runtime/app/daemon/plugins/plugin_upgrades.hpp"
#include "runtime/app/daemon/plugins/plugin_watch.hpp"
#include "runtime/definitions/stored_connectors.hpp"
#include "runtime/store/store.hpp"

namespace sluice::app {

// Loads the connector files and the stored definitions, and applies them together. Files are read on request, and when they change if
// [reload] watch is set. A connector whose plugin timed out is loaded again with back-off, and so is one that needs its changed
// credentials. Thread-safe.
class Reloader final : public definitions::Loader {
 public:
  // Brings the connectors to the desired state or, in a dry run, only plans that. Never called concurrently.
  using Apply = std::function<std::vector<pipeline::Change>(const pipeline::DesiredState& desired, bool dry_run)>;

  struct Options {
    config::SchemaSource schemas;
    const PluginUpgrades& upgrades;
    store::DefinitionStore& store;
    store::TopicAdmin& topics;
    bool shared_store;  // other daemons write to the store, so it is polled
    Apply apply;
    ConnectorFiles::OpenLogs open_logs;
    std::function<void()> before_load;  // of the files; runs while no other load does
    const pipeline::Supervisor& supervisor;
    placement::Placer& placer;
  };

  Reloader(const config::DaemonConfig& daemon, Options options);

  [[nodiscard]] std::shared_ptr<const definitions::Loaded> loaded() const override;
  pipeline::ReloadReport apply_stored() override;

  // Names the topic options of `connector` that its existing topics do not have. Blocks.
  [[nodiscard]] std::vector<std::string> ignored_topic_options(const config::ConnectorConfig& connector) const;

  // Blocks until the files are applied, and logs what changed.
  pipeline::ReloadReport reload(bool dry_run);
  // Prepares the restart of one connector: validates the plugin on disk and, if it or a credential has changed, replaces the instance.
  // Returns whether it did. Edits of connector files are not applied. Errors: pipeline.plugin_rejected, after which the old instance keeps
  // running.
  [[nodiscard]] Result<bool> refresh_plugin(const std::string& key);
  // No load runs until the result is destroyed.
  [[nodiscard]] std::unique_lock<std::mutex> hold() { return std::unique_lock(reload_mutex_); }
  // Runs Options::before_load now, so that `sluice check` sees its effect.
  void prepare_load();
  // Reloads in the background. Requests made during a reload cause one more.
  void request();
  // Ends background reloads, and waits for one that is running.
  void stop();

 private:
  void run(const std::stop_token& stop);
  void poll_store();
  void retry_slow_plugins();
  void refresh_credentials();
  // Returns a source that also tells plugin_watch_ about each plugin.
  [[nodiscard]] config::SchemaSource watched(config::SchemaSource schemas);
  // True when two calls in a row have found the same changes to the files that the connectors refer to.
  [[nodiscard]] bool poll_referenced_files();
  // These require reload_mutex_.
  [[nodiscard]] std::vector<std::string> refresh_stored(const config::DaemonConfig& daemon);
  [[nodiscard]] pipeline::ReloadReport apply_all(const ConnectorFiles::Loaded& files, std::vector<std::string> warnings,
                                                 bool restarts_outdated = false);
  void schedule_retry(bool is_needed);

  store::TopicAdmin& topics_;
  std::function<void()> before_load_;
  const PluginUpgrades& upgrades_;
  PluginWatch plugin_watch_;
  std::mutex reload_mutex_;  // guards the next seven
  ConnectorFiles files_;
  std::optional<ConnectorFiles::Loaded> last_files_;
  definitions::StoredConnectors stored_;
  Apply apply_;
  pipeline::DesiredState applied_;
  std::vector<FileDescriptor> held_releases_;            // the plugin releases that applied_ starts from
  std::map<std::string, std::string> refused_restarts_;  // key → why; shown until the connector is loaded again
  std::chrono::seconds retry_delay_{0};

  mutable std::mutex loaded_mutex_;
  std::shared_ptr<const definitions::Loaded> loaded_;

  std::mutex request_mutex_;
  std::condition_variable_any request_made_;
  bool requested_ = false;
  bool has_credentials_ = false;
  bool polls_store_;  // also set once a read of the store has failed
  std::optional<std::chrono::steady_clock::time_point> retry_at_;

  std::optional<DirectoryWatch> watch_;
  CredentialWatch credential_watch_;
  definitions::FileVersions changed_at_last_poll_;
  std::chrono::milliseconds watch_interval_;
  std::jthread thread_;
};

}  // namespace sluice::app
