// SPDX-License-Identifier: Apache-2.0
#include "catalog/table_selection.hpp"

#include <strings.h>

#include <algorithm>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::string_view kOnlyKeyword = "only ";
constexpr std::string_view kEveryTable = "*.*";

// A mirror's own bookkeeping must not be mirrored further.
bool is_sink_table(const TableName& table) {
  return table.name == "sluice_offsets" || table.name == "sluice_tables" || table.name == "sluice_held" ||
         table.name == "sluice_suspended" || table.name == "sluice_move" || table.name.starts_with("sluice_reload_") ||
         table.name.starts_with("sluice_load_");
}

bool is_table(const ListedTable& table) {
  return table.kind == 'r' || table.kind == 'p';
}

bool is_pattern(const std::string& entry) {
  return cdc::NamePattern::parse(entry)->has_wildcard();
}

bool matches_table(const cdc::NamePattern& pattern, const TableName& name) {
  return pattern.matches({name.schema, name.name}) && (pattern.size() > 1 || name.schema == "public");
}

// Quotes an entry that is a table's exact name, so that its capitals count.
std::string prefer_exact_name(const CatalogListing& listing, const std::string& entry) {
  if (sql::lower_case(entry) == entry) return entry;
  for (const auto& [oid, table] : listing.tables) {
    const bool is_exact = table.name.name == entry ? table.in_search_path : table.name.label() == entry;
    if (is_exact && is_table(table)) return quote(table.name.schema) + '.' + quote(table.name.name);
  }
  return entry;
}

void select_heirs(const CatalogListing& listing, const ListedTable& table, std::map<Oid, std::string>& selected) {
  if (table.kind != 'r') return;
  for (const Oid child : table.children) {
    selected.try_emplace(child);
    select_heirs(listing, listing.tables.at(child), selected);
  }
}

// Returns 0 if there is none. The server resolves the spellings that the listing lacks, such as a name that it truncates.
Oid find_named_table(Connection& sql, const CatalogListing& listing, const std::string& text) {
  const auto name = cdc::NamePattern::parse(text);
  if (name && name->size() <= 2) {
    const std::string last = name->part(name->size() - 1);
    for (const auto& [oid, table] : listing.tables) {
      if (table.name.name == last && (name->size() == 1 ? table.in_search_path : table.name.schema == name->part(0))) return oid;
    }
  }
  // to_regclass fails if the user may not use the schema.
  const Rows named = name && name->size() == 2
                         ? sql.query(
                               "SELECT coalesce((SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
                               "WHERE nspname = $1::name AND relname = $2::name), 0)",
                               {name->part(0), name->part(1)})
                         : sql.query("SELECT coalesce(to_regclass($1)::oid, 0)", {text});
  return static_cast<Oid>(named.number(0, 0));
}

}  // namespace

TableSelection::TableSelection(const CdcConfig& config) : config_(config), filter_(config.debezium) {
  for (const std::string& entry : config.exclude_tables) excluded_tables_.push_back(*cdc::NamePattern::parse(entry));
  for (const std::string& entry : config.exclude_columns) excluded_columns_.push_back(*cdc::NamePattern::parse(entry));
}

const std::string* TableSelection::excluding(const TableName& table) const {
  const std::string* entry = nullptr;
  for (std::size_t i = 0; i < excluded_tables_.size(); ++i) {
    if ((entry == nullptr || !excluded_tables_[i].has_wildcard()) && excluded_tables_[i].matches({table.schema, table.name}))
      entry = &config_.exclude_tables[i];
  }
  return entry;
}

const std::string* TableSelection::excluding(const TableName& table, std::string_view column) const {
  for (std::size_t i = 0; i < excluded_columns_.size(); ++i) {
    if (excluded_columns_[i].matches({table.schema, table.name, column})) return &config_.exclude_columns[i];
  }
  return nullptr;
}

bool TableSelection::selects_name(const TableName& name) const {
  const auto matches = [&](const std::string& entry) { return matches_table(*cdc::NamePattern::parse(entry), name); };
  return passes_filter(name) && excluding(name) == nullptr && !is_sink_table(name) &&
         (config_.tables.empty() || std::ranges::any_of(config_.tables, matches));
}

TableSelection::Result TableSelection::select(Connection& sql, const CatalogListing& listing, const CdcState& state) const {
  Result result;
  for (const std::string& entry : config_.tables) select_entry(sql, listing, state, entry, result);
  if (config_.tables.empty()) {
    for (const auto& [oid, table] : listing.tables) {
      const bool left = state.table(oid) != nullptr && table.partition_of == 0;
      if ((listing.publishes(table) || left) && !is_sink_table(table.name)) result.tables.try_emplace(oid);
    }
  }
  apply_filter(listing, result);
  exclude(listing, state, result);
  if (config_.skip_foreign_schemas && std::ranges::count(config_.tables, kEveryTable) > 0) skip_foreign_schemas(listing, state, result);
  return result;
}

// A table that another entry of `tables` selects is never skipped.
void TableSelection::skip_foreign_schemas(const CatalogListing& listing, const CdcState& state, Result& result) const {
  std::map<std::string, std::vector<const ListedTable*>> schemas;
  for (const auto& [oid, naming_entry] : result.tables) {
    const ListedTable& table = listing.tables.at(oid);
    const auto asks = [&](const std::string& entry) {
      return entry != kEveryTable && matches_table(*cdc::NamePattern::parse(entry), table.name);
    };
    if (naming_entry.empty() && std::ranges::none_of(config_.tables, asks)) schemas[table.name.schema].push_back(&table);
  }
  for (const auto& [schema, tables] : schemas) {
    const std::optional<SkippedSchema> skipped = review_schema(config_, listing, state, tables);
    if (!skipped) continue;
    for (const ListedTable* const table : tables) result.tables.erase(table->name.oid);
    result.skipped.emplace(schema, *skipped);
  }
}

void TableSelection::apply_filter(const CatalogListing& listing, Result& result) const {
  if (!filter_.filters_tables()) return;
  // Exclusions are not at fault in a database that has no table yet, or only the one that comes with PostGIS.
  const bool expects_tables =
      !config_.debezium.schema_include_list.empty() || !config_.debezium.table_include_list.empty() ||
      std::ranges::any_of(result.tables, [&](const auto& entry) { return listing.tables.at(entry.first).name.name != "spatial_ref_sys"; });
  std::erase_if(result.tables, [&](const auto& entry) { return !passes_filter(listing.tables.at(entry.first).name); });
  if (!expects_tables || !result.tables.empty() || !result.unmatched.empty()) return;
  result.unmatched["*"] = {"postgres.no_table", "the include and exclude lists select no table",
                           "Check them. A regular expression must match the whole of schema.table."};
}

// A table that the lists select at the wrong level stays selected, so that its status names the publication's option.
bool TableSelection::is_unit(const CatalogListing& listing, const ListedTable& table) const {
  if (config_.debezium.publish_via_partition_root && !filter_.filters_tables()) return table.partition_of == 0;
  if (listing.publication.via_root) {
    for (const ListedTable* above = listing.parent(table); above != nullptr; above = listing.parent(*above)) {
      if (passes_filter(above->name)) return false;
    }
    return true;
  }
  if (table.kind == 'r') return true;
  const auto partitions = listing.partitions(table);
  return !partitions.empty() && std::ranges::none_of(partitions, [this](const ListedTable* part) { return passes_filter(part->name); });
}

// A pattern also matches the working tables of migrations, so it releases a table that replaces a captured one.
std::optional<Exclusion> TableSelection::earlier_exclusion(const TableName& table, const CdcState& state, const Result& result) const {
  if (!state.capture || !state.capture->excluded.contains(table.oid)) return std::nullopt;
  Exclusion exclusion = state.capture->excluded.at(table.oid);
  if (std::ranges::count(config_.exclude_tables, exclusion.entry) == 0) return std::nullopt;
  const auto selected = result.tables.find(table.oid);
  if (selected == result.tables.end() || excluding(table) != nullptr) return Exclusion{.entry = exclusion.entry};
  const auto had_name = [&](const auto& entry) {
    const TableState& known = *entry.second;
    return known.name.schema == table.schema && known.name.name == table.name &&
           (entry.first != table.oid || known.version != 0 || known.reload);
  };
  exclusion.is_wanted = exclusion.is_wanted || !selected->second.empty() || std::ranges::any_of(state.capture->tables, had_name);
  return exclusion.is_wanted && is_pattern(exclusion.entry) ? std::nullopt : std::optional(exclusion);
}

void TableSelection::exclude(const CatalogListing& listing, const CdcState& state, Result& result) const {
  if (config_.exclude_tables.empty()) return;
  for (const auto& [oid, table] : listing.tables) {
    if (!is_table(table)) continue;
    const std::string* const entry = excluding(table.name);
    std::optional<Exclusion> exclusion = earlier_exclusion(table.name, state, result);
    const bool is_selected = (entry != nullptr || exclusion) && result.tables.erase(oid) > 0;
    if (is_selected && entry == nullptr) result.renamed.push_back(oid);
    // A pattern can match far more tables than the state holds.
    if (entry != nullptr && (!is_pattern(*entry) || (is_selected && !exclusion))) exclusion = Exclusion{.entry = *entry};
    if (!exclusion) continue;
    result.excluded[oid] = *exclusion;
    // A detached partition has the table's rows.
    for (const ListedTable* const partition : listing.partitions(table)) {
      if (!result.tables.contains(partition->name.oid)) result.excluded.try_emplace(partition->name.oid, *exclusion);
    }
  }
}

void TableSelection::select_entry(Connection& sql, const CatalogListing& listing, const CdcState& state, const std::string& entry,
                                  Result& result) const {
  if (const auto pattern = cdc::NamePattern::parse(entry); pattern->has_wildcard()) {
    bool any = false;
    for (const auto& [oid, table] : listing.tables) {
      if (!is_table(table) || is_sink_table(table.name) || !matches_table(*pattern, table.name) || !is_unit(listing, table)) continue;
      if (table.in_extension && !state.table(oid)) continue;
      result.tables.try_emplace(oid);
      any = true;
    }
    if (!any) result.unmatched[entry] = {"postgres.no_table", fmt::format("the pattern {} matches no table", entry), "Check `tables`."};
    return;
  }
  const bool only = strncasecmp(entry.c_str(), kOnlyKeyword.data(), kOnlyKeyword.size()) == 0;
  std::string text = entry.substr(only ? kOnlyKeyword.size() : 0);
  if (config_.snapshot_only) text = prefer_exact_name(listing, text);
  auto found = listing.tables.find(find_named_table(sql, listing, text));
  if (found == listing.tables.end()) {
    Problem& problem = result.unmatched[entry] = {"postgres.no_table", fmt::format("table {} does not exist", entry),
                                                  "Check `tables`. Names with capitals need double quotes, as in SQL."};
    found = std::ranges::find_if(listing.tables, [&](const auto& listed) {
      const auto known = state.table(listed.first);
      return known && known->entry == entry;
    });
    if (found == listing.tables.end()) return;
    problem.text = fmt::format("table {} was renamed to {}, and is captured under that name", entry, found->second.name.label());
    problem.hint = "Put the new name in `tables`.";
  }
  if (!is_table(found->second)) {
    result.unmatched[entry] = {"postgres.no_table",
                               fmt::format("{} is a view or a foreign table, whose changes PostgreSQL does not log", entry),
                               "Capture the tables behind it, or poll it with postgres_source."};
    return;
  }
  result.tables[found->first] = entry;
  if (!only) select_heirs(listing, found->second, result.tables);
}

}  // namespace sluice::postgres
