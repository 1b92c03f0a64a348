// SPDX-License-Identifier: Apache-2.0
// Reads the keys that say how to reach a schema registry.
#pragma once

#include "runtime/modules/formats/registry.hpp"
#include "runtime/transform/options.hpp"

namespace sluice::format {

// `options` has the key "registry". Relative paths start at `base_dir`.
[[nodiscard]] RegistrySettings read_registry_settings(transform::Options& options, const std::filesystem::path& base_dir);

}  // namespace sluice::format
