// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/node/node.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/modules/kafka_backend/store/backend.hpp"

namespace sluice::placement::kafka {

struct MigrationOptions {
  config::DaemonConfig daemon{};
  config::SchemaSource schemas{};
};

struct MigrationReport {
  std::uint64_t topics = 0;
  std::uint64_t records = 0;  // copied by this run
  std::vector<std::string> warnings{};
};

// Copies an embedded log to Kafka with its cluster id, incarnations and offsets, so that positions in destinations and deduplication keys
// stay valid. An interrupted run can be repeated.
[[nodiscard]] Result<MigrationReport> migrate(node::Node& node, store::kafka::Backend& backend, const MigrationOptions& options);

}  // namespace sluice::placement::kafka
