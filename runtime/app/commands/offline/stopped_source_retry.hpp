// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "runtime/pipeline/dead_letters/source_retry.hpp"

namespace sluice::app {

// Retries a source's dead letters in the log of a stopped standalone node, such as that of a one-off job. No connector starts.
// Returns nothing if there is no such log, or if the key is not a source's.
[[nodiscard]] Result<std::optional<pipeline::SourceRetryReport>> retry_stopped_source(const std::filesystem::path& config_file,
                                                                                      const std::string& key,
                                                                                      const pipeline::SourceRetryRequest& request);

}  // namespace sluice::app
