// SPDX-License-Identifier: Apache-2.0
// The action behind the console's preview of a table. docs/reference/job-declaration.md describes it.
#pragma once

#include <cstddef>
#include <string>

#include <sluice/compare/actions.hpp>

namespace sluice::cdc {

// It changes nothing, but needs the admin role, because it reveals data that is not in the log.
inline constexpr Action kSampleRows{"sample_rows", "Reads a few rows of a table", ActionKind::kDetached, true};
inline constexpr std::size_t kSampleRowsMax = 10;

// May abandon a statement, so the table's connection must not be used afterwards.
[[nodiscard]] std::string sample_rows(const ActionRequest& request, const compare::OpenTable& open);

}  // namespace sluice::cdc
