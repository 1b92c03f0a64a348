// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "runtime/definitions/service.hpp"
#include "runtime/modules/connect/draft.hpp"
#include "runtime/modules/connect/rest/control.hpp"
#include "runtime/modules/connect/rest/submitted.hpp"
#include "runtime/plugin/plugin.hpp"
#include "runtime/store/store.hpp"

namespace sluice::connect {

enum class TargetState : std::uint8_t { kRunning, kPaused, kStopped };

// A stored definition that has a submitted configuration.
struct StoredConnector {
  std::string key{};
  Submitted submitted{};
  definitions::Document document{};
  std::uint64_t version = 0;              // 0 until it is stored
  Properties provided{};                  // see Translation::provided; never stored
  boost::json::value deferred_streams{};  // the `streams` of a definition that is translated at load; null if that fails

  // The submitted configuration, with the values that the translation read from config providers.
  [[nodiscard]] Properties effective_config() const;
  // A stopped connector is a disabled one.
  [[nodiscard]] bool is_stopped() const;
  void set_stopped(bool stopped);
};

// The connectors of Kafka Connect's API. Reads see the writes of all nodes. Thread-safe; the calls block.
class Connectors {
 public:
  struct Options {
    definitions::Service& definitions;
    const store::Store& store;
    plugin::PluginCatalog& plugins;
    http::Router api;  // the daemon's own, with forwarding
    Properties worker;
  };

  explicit Connectors(Options options)
      : definitions_(options.definitions),
        store_(options.store),
        plugins_(options.plugins),
        control_(std::move(options.api)),
        worker_(std::move(options.worker)) {}

  [[nodiscard]] const store::Store& store() const { return store_; }
  [[nodiscard]] const Control& control() const { return control_; }

  [[nodiscard]] Result<std::vector<StoredConnector>> list() const;
  [[nodiscard]] Result<std::optional<StoredConnector>> find(const std::string& name) const;
  // Returns the result of each key. A problem that the daemon finds in the translation counts as a refusal.
  [[nodiscard]] Result<std::vector<KeyResult>> validate(Properties config) const;
  // Whether a new connector has a class or a setting that Sluice does not support, and no problem with its name, its size, its plugin
  // or its access to the host. Fails with http.bad_request for such a problem if another refusal would hide it.
  [[nodiscard]] Result<bool> needs_worker(const Properties& config) const;

  // Hold this lock from find() to the change. A change on another node makes the methods below fail with definition.version_conflict.
  [[nodiscard]] std::unique_lock<std::mutex> lock() { return std::unique_lock(mutex_); }
  // `config` has the name.
  [[nodiscard]] Result<StoredConnector> create(Properties config, TargetState state, const std::stop_token& stop);
  [[nodiscard]] Result<void> update(StoredConnector& connector, Properties config);
  // Translates `config` into the connector's document. Stores nothing.
  [[nodiscard]] Result<void> configure(StoredConnector& connector, Properties config) const;
  [[nodiscard]] Result<void> save(const StoredConnector& connector, bool dry_run = false);
  [[nodiscard]] Result<void> set_state(StoredConnector connector, TargetState state, const std::stop_token& stop);
  [[nodiscard]] Result<void> restart(const StoredConnector& connector, const std::stop_token& stop);
  // Keeps the offsets.
  [[nodiscard]] Result<void> remove(const StoredConnector& connector);

 private:
  // `replaced` is the connector's stored definition, if it has one.
  [[nodiscard]] Draft draft(const Properties& config, const definitions::Document& replaced = {}) const;
  [[nodiscard]] Result<void> check_login(const StoredConnector& connector) const;
  [[nodiscard]] Result<std::optional<StoredConnector>> read(const std::string& key) const;

  definitions::Service& definitions_;
  const store::Store& store_;
  plugin::PluginCatalog& plugins_;
  const Control control_;
  const Properties worker_;
  std::mutex mutex_;
};

}  // namespace sluice::connect
