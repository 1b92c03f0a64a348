// SPDX-License-Identifier: Apache-2.0
#pragma once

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
};

// The configuration that this node last loaded. It includes invalid definitions.
struct Loaded {
  config::DaemonConfig daemon{};
  std::map<std::string, Entry> entries{};
};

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
