// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "tables/selection.hpp"

namespace sluice::mysql_cdc {

// Answers the action `compare_catalog` from the server alone, without the connector's state.
[[nodiscard]] std::string check_source_catalog(const Settings& settings, Server& server, const Selection& selection, bool with_tables);

}  // namespace sluice::mysql_cdc
