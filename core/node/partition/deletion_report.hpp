// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/error.hpp"
#include "core/node/partition/retention.hpp"
#include "core/partition/partition_state.hpp"

namespace sluice::node {

struct DeletionReport {
  std::uint64_t undelivered = 0;  // records that some consumer had not committed, or that the hard limit deleted without any consumer
  Error warning;
};

// Describes a trim to `floor` that `state` is about to apply. Empty if every consumer has committed the records and the hard limit is
// not the cause. Pure.
[[nodiscard]] std::optional<DeletionReport> report_deletion(std::string_view name, const partition::PartitionState& state, Offset floor,
                                                            TrimCause cause);

}  // namespace sluice::node
