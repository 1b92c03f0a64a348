// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "core/base/error.hpp"
#include "core/log/entry_log.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::node {

// node.stands_still, with instructions for the operator. Empty as long as the group can recover by itself.
[[nodiscard]] std::optional<Error> unrecoverable_error(const vsr::Replica& replica, const log::LogOptions& log);
// Why this replica rejects proposals: node.not_primary, or the error above.
[[nodiscard]] Error not_primary_error(const vsr::Replica& replica, const log::LogOptions& log);
// node.undecided: the proposal may or may not be committed.
[[nodiscard]] Error outcome_unknown_error(GroupId group);

}  // namespace sluice::node
