// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/pg_dump/definition.hpp"

namespace sluice::pg_dump {

// Stands in for a dump of a target that has only had the stage `tables` and the rows. `created` has the move's records of that kind.
// Returns nothing unless that stage has created everything from these very definitions. Sets the session's search path to none.
[[nodiscard]] std::optional<std::vector<Definition>> recorded_schema(postgres::Connection& sql, const std::vector<Definition>& source,
                                                                     const std::map<std::string, std::string>& created);

}  // namespace sluice::pg_dump
