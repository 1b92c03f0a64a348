// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// What one partition stores about a connector.
struct StoredProgress {
  client::TopicName topic{};
  PartitionIndex partition{};
  client::PartitionRef ref{};
  std::optional<Offset> committed_next{};
  std::size_t source_states = 0;
};

// Deletes a stopped connector's offsets, source states and pause flag, and returns what it found. Searches all topics, because the
// definition may be gone, and deletes nothing if a partition cannot be searched. Leaves the connector's dead-letter topic alone.
// May be repeated after a failure. Errors: pipeline.connector_not_found if nothing is stored.
[[nodiscard]] Result<std::vector<StoredProgress>> purge_connector(const store::Store& store, const std::string& key, bool dry_run);

}  // namespace sluice::pipeline
