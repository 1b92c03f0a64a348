// SPDX-License-Identifier: Apache-2.0
// Gives a copied database the options, indexes and views of its source. connectors/lib/mongodb/definitions.hpp describes the input.
#pragma once

#include <string>
#include <string_view>

#include <sluice/connector/action.hpp>

#include "database.hpp"

namespace sluice::mongodb_sink {

// Creates the collection unless it exists. `definition` is that of cdc::TableInfo. A server that refuses it gets only its collation.
void create_collection(Database& database, const std::string& name, std::string_view definition);

// False also if the user may not list the collection's options.
[[nodiscard]] bool has_other_collation(Database& database, const std::string& name, std::string_view definition);

// The action mongodb::kDefinitions. It keeps the options and indexes that a collection already has, and can be repeated.
[[nodiscard]] std::string apply_definitions(const Settings& settings, const Context& context, const ActionRequest& request);

}  // namespace sluice::mongodb_sink
