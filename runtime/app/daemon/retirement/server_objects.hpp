// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "runtime/config/jobs/history.hpp"
#include "runtime/plugin/plugin.hpp"
#include "runtime/store/store.hpp"

namespace sluice::app {

// Something that a source has created at its server, such as a replication slot.
struct ServerObject {
  std::string connector{};
  std::string name{};
  std::string kept_because{};  // empty if Sluice removes it
};

// Remembers the settings of the sources that create something at their server, so that they can remove it after their job file is gone.
// Settings without a literal secret are also stored beside the job's record, and survive a restart. Not thread-safe.
class ServerObjects {
 public:
  // `daemon` outlives this object.
  ServerObjects(const config::DaemonConfig& daemon, std::shared_ptr<plugin::PluginCatalog> plugins)
      : daemon_(daemon), plugins_(std::move(plugins)) {}

  // Call it for each connector of a job file, after the job's record has been stored.
  void remember(const config::ConnectorConfig& connector);
  // The job of a remembered source.
  [[nodiscard]] std::optional<std::string> job_of(const std::string& key) const;
  void forget(const config::RecordedJob& job);

  // Asks the source's server, and removes the objects unless `dry_run` is set. `store` has the source's state. Fails if the
  // source keeps an object. Blocks.
  [[nodiscard]] Result<std::vector<ServerObject>> retire(const config::RecordedJob& job, const config::RecordedJob::End& source,
                                                         const store::Store& store, bool dry_run, const std::stop_token& stop) const;

 private:
  [[nodiscard]] Result<config::ConnectorConfig> recall(const config::RecordedJob& job, const std::string& key) const;

  const config::DaemonConfig& daemon_;
  std::shared_ptr<plugin::PluginCatalog> plugins_;
  std::map<std::string, config::ConnectorConfig> sources_;  // by key
};

}  // namespace sluice::app
