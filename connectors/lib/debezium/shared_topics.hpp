// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "connectors/lib/debezium/losses.hpp"

namespace sluice::debezium {

// Adds a warning for each topic that several of the tables have.
void show_shared_topics(const cdc::CaptureSettings& settings, const std::vector<TableId>& tables, cdc::StatusBoard::Conditions& conditions);

}  // namespace sluice::debezium
