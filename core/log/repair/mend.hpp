// SPDX-License-Identifier: Apache-2.0
// Damage in a complete segment, overwritten in place with what was there. docs/internals/log-format.md, "Mending".
#pragma once

#include <optional>
#include <span>

#include "core/base/error.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/entry/entry.hpp"
#include "core/log/repair/scrub.hpp"
#include "core/storage/storage.hpp"

namespace sluice::log {

// The work of EntryLog::mend(). [blocking, any thread]
[[nodiscard]] Result<bool> mend_damage(storage::Storage& storage, const SealedSegment& segment, const ScrubPlace& at,
                                       std::span<const entry::SharedEntry> entries);

// The first op of the segment in which damage was met, or what the device cannot read; none if the error speaks of something else.
[[nodiscard]] std::optional<Op> segment_of_damage(const Error& error);

}  // namespace sluice::log
