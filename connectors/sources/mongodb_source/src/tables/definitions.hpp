// SPDX-License-Identifier: Apache-2.0
// Reads the options, indexes and views of a database. connectors/lib/mongodb/definitions.hpp describes the output.
#pragma once

#include <string>

#include <sluice/connector/action.hpp>

#include "settings.hpp"

namespace sluice::mongodb_source {

// The value of cdc::TableInfo::definition, for an entry of listCollections. Empty if the user may not list options.
[[nodiscard]] std::string creation_options(const BsonValue& entry);

// The action mongodb::kDefinitions.
[[nodiscard]] std::string read_definitions(const Settings& settings, const Context& context, const ActionRequest& request);

}  // namespace sluice::mongodb_source
