// SPDX-License-Identifier: Apache-2.0
// The tables whose changes cannot be captured, and that a move therefore copies at its end.
#pragma once

#include <functional>
#include <string>

#include "catalog/catalog.hpp"

namespace sluice::postgres {

// Moves such tables from `seen.tables` to `seen.deferred`. A table that could not be copied either stays, so that it is reported.
void defer_unfollowable_tables(const CatalogListing& listing, Observation& seen);

// The result of the stage `deferred` of the action `move`. `with_versions` reads all their rows.
[[nodiscard]] std::string describe_deferred_tables(Connection& sql, const std::function<Observation()>& observe, bool with_versions);

}  // namespace sluice::postgres
