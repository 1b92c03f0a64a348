// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <string>

namespace sluice::metrics {

// How the configuration on this node's disk differs from the one that it runs.
struct ConfigSnapshot {
  std::map<std::string, bool> rejected{};  // by connector key
  bool last_reload_successful = true;
  std::size_t changed_files = 0;
  std::size_t settings_needing_restart = 0;
  bool certificate_expires = false;
};

[[nodiscard]] std::string expose_config(const ConfigSnapshot& snapshot);

}  // namespace sluice::metrics
