// SPDX-License-Identifier: Apache-2.0
// The supervisor's state. Internal to runtime/pipeline/supervisor.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "runtime/pipeline/sink/sink_lag.hpp"
#include "runtime/pipeline/supervisor/connector_monitor.hpp"
#include "runtime/pipeline/supervisor/connector_plugin.hpp"
#include "runtime/pipeline/supervisor/crew.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::pipeline {

struct Supervisor::Impl {
  // A connector that has no thread: rejected or disabled.
  struct Idle {
    ConnectorStatus status;
    config::ConnectorConfig config;
  };
  // A restart whose old session must end in time. The next one of the same runner is not meant.
  struct Watched {
    std::shared_ptr<Runner> runner;
    std::weak_ptr<Worker> session;
    Instant cancel_at;
    Instant abandon_at;
    bool cancelled = false;
  };

  // The plugin for a connector's detached actions. Loading hashes the whole file, so it happens once per start of the connector.
  struct ActionPlugin {
    std::mutex mutex;
    std::shared_ptr<plugin::LoadedPlugin> loaded;
  };

  Impl(Supervisor& owner, Options given) : options(std::move(given)), monitor(owner, options) {}

  // How the plugin of this connector is had: in this process, or in one of its own. A null `source` reads the file.
  [[nodiscard]] LoadPlugin load_for(const config::ConnectorConfig& config, std::shared_ptr<ConnectorPlugin> source) const;
  // Null unless the connector has a crew and its plugin comes from the catalog.
  [[nodiscard]] std::shared_ptr<ConnectorPlugin> plugin_of(const std::string& key) const;
  // Why it must not start; nothing: it may.
  [[nodiscard]] std::optional<plugin::Outcome> held_back(const config::ConnectorConfig& config) const;
  [[nodiscard]] Instant now() const { return options.clock->monotonic(); }
  [[nodiscard]] Result<Crew> find(const std::string& key) const;
  [[nodiscard]] ConnectorStatus snapshot(const Crew& crew) const;
  // Turns a source's notice that its read has started over into a warning, if a sink of its stream keeps the earlier rows.
  void warn_of_repeated_rows(const config::ConnectorConfig& source, plugin::Condition& notice) const;
  // What it shows, and what waits for it in the log.
  [[nodiscard]] ConnectorStatus look_at(const Crew& crew) const;
  template <typename Look>
  [[nodiscard]] std::vector<ConnectorStatus> list(const Look& look) const;
  using Move = std::function<Result<void>(const Crew& crew, bool& begun)>;
  [[nodiscard]] Result<void> move(const std::string& key, const Move& to);
  [[nodiscard]] Result<void> restart(const std::string& key);
  [[nodiscard]] Result<config::ConnectorConfig> config_of(const std::string& key) const;
  [[nodiscard]] std::vector<KnownSink> known_sinks() const;
  [[nodiscard]] Result<std::shared_ptr<plugin::LoadedPlugin>> action_plugin(const std::string& key);
  [[nodiscard]] Result<void> check_not_quarantined(const config::ConnectorConfig& config, std::string_view action) const;
  [[nodiscard]] plugin::CallResult<std::string> match_tables(const config::ConnectorConfig& source, const std::stop_token& stop) const;
  void watch();
  [[nodiscard]] bool step(Watched& watched);

  // The steps of reconcile(). The first two turn a change that they cannot apply into kFailed.
  void stop_outdated(std::vector<Change>& changes);
  void start_desired(const DesiredState& desired, std::vector<Change>& changes);
  void show_rejected(const std::vector<Change>& changes);
  // These need `mutex`.
  void launch(const DesiredConnector& connector, bool paused);
  void forget(const std::string& key);
  [[nodiscard]] Result<void> check_not_retiring(const std::string& key) const;

  Options options;
  logging::Logger log;
  mutable RecordTimes record_times;
  mutable std::mutex mutex;
  std::map<std::string, DesiredConnector> defined;  // each is in `crews` or, if disabled, in `idle`
  std::vector<config::ConnectorConfig> unplaced;    // see DesiredState
  std::set<std::string> retiring;                   // told to stop by reconcile(), and not yet replaced
  std::map<std::string, Crew> crews;
  std::map<std::string, std::shared_ptr<ConnectorPlugin>> plugins;
  std::map<std::string, Idle> idle;
  std::map<std::string, std::shared_ptr<ActionPlugin>> action_plugins;
  std::vector<Watched> watched;
  std::condition_variable watch_changed;
  std::mutex reconcile_mutex;  // taken before all others
  std::mutex pause_mutex;      // keeps the stored pause flags and the crews in step; taken before `mutex`
  std::mutex audit_mutex;      // held by the audit that runs
  std::mutex move_mutex;       // by whoever restarts a connector, or moves one; taken before `mutex`
  bool stopping = false;
  bool stopped = false;
  std::thread watcher;
  ConnectorMonitor monitor;  // its mutex is taken after `mutex`
};

}  // namespace sluice::pipeline
