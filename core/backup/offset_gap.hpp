// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "core/base/clock.hpp"
#include "core/base/result.hpp"
#include "core/storage/storage.hpp"

namespace sluice::backup {

// Appends a gap to every partition of a stopped standalone node, so that new records get no offset that was used before a restore.
// Fails if a partition is offline, after the others got their gaps. Safe to repeat. Blocks. See ADR 45.
[[nodiscard]] Result<void> skip_used_offsets(storage::Storage& storage, const Clock& clock, const std::string& data_dir);

// Fails if skip_used_offsets() began on this directory and did not finish.
[[nodiscard]] Result<void> check_offset_gaps_complete(storage::Storage& storage, const std::string& data_dir);

}  // namespace sluice::backup
