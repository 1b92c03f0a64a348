// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>

#include "runtime/modules/mirror/commands/compare_workers.hpp"
#include "runtime/modules/mirror/commands/table_report.hpp"

namespace sluice::app {

// Callers pass at most this many tables at once, which bounds the memory and the work that an interruption loses.
inline constexpr std::size_t kTablesComparedTogether = 512;

// Compares one checksum of each small table, in batches, and returns the reports of the equal tables by label. It reports no
// difference and no failure: every other table needs a TableVerifier.
[[nodiscard]] std::map<std::string, TableReport> find_equal_small_tables(const RemoteMirror& mirror, std::span<const MirroredTable> tables,
                                                                         ReadPace& pace, CompareWorkers& workers);

}  // namespace sluice::app
