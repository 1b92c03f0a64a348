// SPDX-License-Identifier: Apache-2.0
#include "catalog/foreign_schemas.hpp"

#include <algorithm>
#include <string>
#include <string_view>

#include <fmt/format.h>

namespace sluice::postgres {

std::optional<SkippedSchema> review_schema(const CdcConfig& config, const CatalogListing& listing, const CdcState& state,
                                           const std::vector<const ListedTable*>& tables) {
  const ListedTable& first = *tables.front();
  const std::string& schema = first.name.schema;
  // A captured table that loses a privilege must be held, and not dropped from the job.
  const auto is_captured = [&](const ListedTable* table) { return state.table(table->name.oid) || !table->listed_entry.empty(); };
  if (schema == "public" || std::ranges::any_of(tables, is_captured)) return std::nullopt;
  const auto skip = [&](std::string_view why, std::string_view condition, bool is_expected) {
    return SkippedSchema{
        .reason = {"postgres.skipped_schema", fmt::format("schema {} is not captured, because {}", quote(schema), why),
                   fmt::format("To capture it, {0}set `tables = ['*.*', '{1}.*']`. Otherwise you can add '{1}.*' to `exclude_tables`.",
                               condition, quote(schema))},
        .is_expected = is_expected};
  };
  if (first.in_extension_schema) return skip("it belongs to an extension", "", /*is_expected=*/true);
  const auto can_capture = [&](const ListedTable* table) {
    return table->schema_usable && table->readable && (table->owned || listing.publishes(*table) || config.snapshot_only);
  };
  if (std::ranges::none_of(tables, can_capture))
    return skip("the user may not read or publish any of its tables", "", /*is_expected=*/true);
  if (std::ranges::count(config.sink_schemas, schema) > 0) {
    const bool has_sink = std::ranges::any_of(listing.tables, [](const auto& entry) { return entry.second.name.name == "sluice_offsets"; });
    return skip("a sink of the job writes a schema of that name", "check that the sink writes another database, and ", has_sink);
  }
  return std::nullopt;
}

}  // namespace sluice::postgres
