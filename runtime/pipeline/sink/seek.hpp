// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <variant>

#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// Where a sink is to go on: in all partitions that it reads, or only in those that are named.
struct SeekTarget {
  std::variant<config::StartEarliest, config::StartLatest, TimestampUs, Offset> to;
  std::optional<client::TopicName> topic{};
  std::optional<PartitionIndex> partition{};
};

// // Moves the positions of a sink, whose accounting begins anew there. Whoever serves it is fenced with that, and has to be started again:
// `begun` is set before the first one moves. Either every target is there, or nothing moves; if the log fails half-way, some may have
// moved: call it again. Errors: base.invalid_argument, base.not_found, those of the core. Blocks for short calls of the core.
[[nodiscard]] Result<void> seek(const store::Store& store, const config::ConnectorConfig& config, const SeekTarget& target, bool& begun);

}  // namespace sluice::pipeline
