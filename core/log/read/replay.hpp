// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>

#include "core/log/log_io.hpp"
#include "core/log/segment_list.hpp"

namespace sluice::log {

// Blocking reads for startup, before the log is handed to its shard.

// Calls `visit` for each written entry from `from` on, and stops at its first error.
[[nodiscard]] Result<void> replay_segments(const LogIo& io, const SegmentList& segments, Op from,
                                           const std::function<Result<void>(const entry::EntryView&)>& visit);
// The header of the last written entry. Empty if there is none or it is unreadable; the scrubber reports corruption.
[[nodiscard]] std::optional<entry::EntryHeader> read_last_header(const LogIo& io, const SegmentList& segments);

}  // namespace sluice::log
