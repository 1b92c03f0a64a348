// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

[[nodiscard]] Schema definitions_schema();

// `table` is the validated [definitions] table with its defaults. The paths in `daemon` must be bound already.
[[nodiscard]] DefinitionsConfig bind_definitions(const Tree& table, const DaemonConfig& daemon, std::vector<Finding>& findings);

}  // namespace sluice::config
