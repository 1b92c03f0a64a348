// SPDX-License-Identifier: Apache-2.0
// How `sluice preview` prints what became of a record.
#pragma once

#include <string>

#include "runtime/app/commands/transforms/dry_run.hpp"

namespace sluice::app {

[[nodiscard]] std::string connector_report_text(const DryRun::Report& report);
[[nodiscard]] std::string job_report_text(const DryRun::Report& report, const std::vector<std::string>& sinks);
// One line. It adds `sinks` and `on_failure` to a result of the API's preview.
[[nodiscard]] std::string dry_run_json(const DryRun::Report& report, TimestampUs now);

}  // namespace sluice::app
