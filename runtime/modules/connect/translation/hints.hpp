// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "runtime/base/schema.hpp"
#include "runtime/modules/connect/translation/keys.hpp"

namespace sluice::connect {

struct AdvisedSchemas {
  const config::Schema& definition;
  std::function<const config::Schema&()> plugin;  // can be slow
};

// Returns a problem's hint, or its text if it has none, followed by the key of the class in `config` for each setting that it names.
// For a setting without a key, it says how to edit the definition. A node may pass another node's result through it again.
[[nodiscard]] std::string with_connect_keys(const std::string& text, const std::string& hint, const Properties& config,
                                            const AdvisedSchemas& schemas);

}  // namespace sluice::connect
