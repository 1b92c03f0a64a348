// SPDX-License-Identifier: Apache-2.0
// The variant of a source that describes its records as tables. docs/reference/job-declaration.md specifies `tables_edition`.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/config/jobs/planner.hpp"

namespace sluice::config {

struct TableVariantChoice {
  boost::json::object other_settings{};  // the defaults of the settings that select the variant
  std::string warning{};                 // set if only the job's edition keeps it from being a mirror
};

// Switches the job's source to that variant if `settings` select it, or if they leave it open and a sink stores tables.
// A variant with an `edition` needs no such sink.
[[nodiscard]] Result<TableVariantChoice> choose_table_variant(JobSpec& job, std::int64_t edition, const boost::json::object& settings);

}  // namespace sluice::config
