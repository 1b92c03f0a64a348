// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/definitions/history.hpp"
#include "runtime/pipeline/supervisor/desired_state.hpp"

namespace sluice::definitions {

// Where a connector is defined.
struct Entry {
  ManagedBy managed_by = ManagedBy::kFile;
  std::string file{};         // only for kFile
  std::uint64_t version = 0;  // this and `stored_at` are 0 for kFile
  TimestampUs stored_at{};
  std::string running_key{};  // differs from the definition's key with node = "*"
  std::vector<config::StreamConfig> streams{};
  std::string file_text{};  // of the version in use, not masked; empty if there is none
  std::string job_part{};   // if that is a job file: this connector as JSON, not masked
  std::string rejected{};   // why the latest version is not in use
  std::string note{};       // of the latest version, not masked; see note_of()
  std::string job{};        // the name of the connector's job, if it has one
};

// Two configurations of the same connector.
struct Upgrade {
  const config::ConnectorConfig* previous;
  const config::ConnectorConfig* next;
};
// Returns for each upgrade why `next` must not replace `previous`, or an empty text if it may.
using UpgradeCheck = std::function<std::vector<std::string>(const std::vector<Upgrade>& upgrades)>;

using FileVersions = std::map<std::string, std::string>;  // path → config::file_version()

// The configuration that this node last loaded. It includes invalid definitions.
struct Loaded {
  config::DaemonConfig daemon{};
  std::map<std::string, Entry> entries{};
  FileVersions files{};  // configuration_files() at the last reload
  std::vector<config::ReferencedFile> referenced{};
  bool is_valid = true;  // neither sluice.toml nor a connector was rejected
  std::size_t settings_needing_restart = 0;
};

// These read from the disk.
// sluice.toml and the connector files.
[[nodiscard]] FileVersions configuration_files(const config::DaemonConfig& daemon);
[[nodiscard]] FileVersions changed_referenced_files(const Loaded& loaded);
// The files of either kind that were added, changed or removed since the last reload.
[[nodiscard]] std::size_t count_changed_files(const Loaded& loaded);

// The daemon's side of a change. Thread-safe.
class Loader {
 public:
  virtual ~Loader() = default;

  // Does not wait for a load in progress.
  [[nodiscard]] virtual std::shared_ptr<const Loaded> loaded() const = 0;
  // Applies the stored definitions that changed, without reading the connector files again. Blocks while connectors drain.
  virtual pipeline::ReloadReport apply_stored() = 0;
};

}  // namespace sluice::definitions
