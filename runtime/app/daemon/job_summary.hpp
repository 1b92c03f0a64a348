// SPDX-License-Identifier: Apache-2.0
// The result of a one-off job, and the lines that explain it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/pipeline/status.hpp"
#include "runtime/pipeline/supervisor/desired_state.hpp"
#include "runtime/store/store.hpp"

namespace sluice::app {

struct EndedJob {
  std::span<const pipeline::ConnectorStatus> statuses;
  std::string_view counts;
  std::uint64_t skipped = 0;  // by this run
  bool is_strict = false;
  std::span<const pipeline::DesiredConnector> connectors{};
};

// Whether the connector has failed and will not restart.
[[nodiscard]] bool has_failed_for_good(const pipeline::ConnectorStatus& status);
// Describes the connector's error conditions, or else a held table.
[[nodiscard]] std::vector<std::string> error_causes(const pipeline::ConnectorStatus& status);
// Counts the records that the connectors have skipped or lost to retention in all runs. Unreadable partitions count as none.
[[nodiscard]] std::uint64_t count_skipped_records(const store::Store& store, const pipeline::DesiredState& desired);
// Logs the counts, the causes of dead letters and whatever fails the job. Returns whether the job has succeeded.
[[nodiscard]] bool log_job_summary(const store::Store& store, const EndedJob& job);

}  // namespace sluice::app
