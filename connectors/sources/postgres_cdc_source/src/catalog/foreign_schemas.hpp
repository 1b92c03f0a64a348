// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <vector>

#include "catalog/catalog_listing.hpp"
#include "cdc_config.hpp"
#include "cdc_state.hpp"

namespace sluice::postgres {

struct SkippedSchema {
  Problem reason;
  bool is_expected = true;  // otherwise the user probably wants its tables
};

// Decides whether `*.*` skips a schema under `skip_foreign_schemas`. `tables` are the schema's selected tables, and not empty.
[[nodiscard]] std::optional<SkippedSchema> review_schema(const CdcConfig& config, const CatalogListing& listing, const CdcState& state,
                                                         const std::vector<const ListedTable*>& tables);

}  // namespace sluice::postgres
