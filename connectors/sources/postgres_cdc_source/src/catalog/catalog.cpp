// SPDX-License-Identifier: Apache-2.0
#include "catalog/catalog.hpp"

#include <algorithm>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "catalog/deferred_tables.hpp"
#include "catalog/table_details.hpp"

namespace sluice::postgres {
namespace {

constexpr std::size_t kTablesPerAlter = 100;  // the statement locks each
constexpr std::size_t kNamedTablesMax = 10;
constexpr std::size_t kHintTableListBytesMax = 1500;  // the daemon cuts a hint at 2048 bytes
// The comment on a publication that a connector has created. The names of the slots follow, each after a space.
constexpr std::string_view kManagedComment = "Managed by Sluice for the slots:";

// Publishes the tables of the schemas {1} whose updates PostgreSQL would still accept.
constexpr const char* kPublishSchemas =
    "DO $sluice$ BEGIN EXECUTE (SELECT {0} || string_agg('ONLY ' || oid::regclass, ', ') || {2} FROM pg_class c "
    "WHERE relnamespace IN (SELECT oid FROM pg_namespace WHERE nspname IN ({1})) AND relkind IN ('r', 'p') AND NOT relispartition "
    "AND relpersistence = 'p' AND pg_has_role(relowner, 'USAGE') AND NOT EXISTS (SELECT FROM pg_class t WHERE relkind = 'r' "
    "AND t.oid = ANY (c.oid || ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid))) AND relreplident <> 'f' AND NOT EXISTS ("
    "SELECT FROM pg_index WHERE indrelid = t.oid AND indimmediate AND (indisreplident OR indisprimary AND t.relreplident = 'd')))); "
    "END $sluice$";

[[noreturn]] void throw_setup(std::string text, std::string hint) {
  throw ConnectorError("postgres.setup", std::move(text), {.hint = std::move(hint)});
}

bool may_have_lost_partition(const TableState& known, const TableDefinition& table) {
  const auto is_member = [&](std::int64_t oid) { return table.has_member(oid); };
  return table.partitioned && !table.shape.excluded.empty() &&
         (table.fingerprint_of_members(known.shape->newest_member) != known.shape->members ||
          !std::ranges::all_of(known.partitions, is_member));
}

void warn_of_renamed_exclusions(const CatalogListing& listing, const TableSelection::Result& selected, Observation& seen) {
  for (const Oid oid : selected.renamed) {
    const Exclusion& exclusion = selected.excluded.at(oid);
    const std::string name = listing.tables.at(oid).name.sql();
    if (!exclusion.is_wanted) seen.withheld.push_back(listing.tables.at(oid).name.label());
    (exclusion.is_wanted ? seen.warnings : seen.notes)[name] = {
        "postgres.table",
        fmt::format("table {} is not captured, because `{}` has excluded it under an earlier name", name, exclusion.entry),
        "To capture it, remove that entry from `exclude_tables`."};
  }
}

// A captured table has a warning of its own.
void warn_of_uncaptured_tables(const TableDescriber& describer, Observation& seen) {
  const CdcConfig& config = describer.config;
  const CatalogListing& listing = describer.listing;
  const cdc::PublicationMode mode = config.debezium.publication_mode;
  // Earlier releases have created such a publication for Debezium configurations that now have the mode `filtered`.
  const bool may_be_creator = mode == cdc::PublicationMode::kAllTables || (mode == cdc::PublicationMode::kFiltered && config.is_debezium());
  if (!may_be_creator || config.snapshot_only || !listing.publication.all_tables || !listing.publication.all_changes) return;
  std::vector<std::string> names;
  for (const auto& [oid, table] : listing.tables) {
    const ListedTable* level = &table;
    while (level != nullptr && !seen.tables.contains(level->name.oid)) level = listing.parent(*level);
    if (level == nullptr && table.kind == 'r' && table.logged && describer.harm_of_publishing(table, {})) names.push_back(table.name.sql());
  }
  if (names.empty()) return;
  const std::size_t count = names.size();
  names.resize(std::min(count, kNamedTablesMax));
  seen.warnings[quote(config.publication)] = {
      "postgres.replica_identity",
      fmt::format("publication {} is FOR ALL TABLES, so PostgreSQL rejects UPDATE and DELETE on {} uncaptured table(s) without a replica "
                  "identity: {}{}",
                  config.publication, count, fmt::join(names, ", "), count > names.size() ? ", ..." : ""),
      fmt::format("For each table, add a primary key or run ALTER TABLE {} REPLICA IDENTITY FULL. Or, in one transaction, drop the "
                  "publication and create it again for only the captured tables.",
                  names.front())};
}

std::string all_tables_hint(std::string_view statement) {
  return fmt::format(
      R"(Run {} as a superuser. The owner of the captured tables can instead set `publication_autocreate_mode = "filtered"`, )"
      "which needs CREATE on the database.",
      statement);
}

}  // namespace

Observation Catalog::observe(const CdcState& state) {
  Observation seen;
  Visibility visibility = Visibility::begin(sql_, [&] { seen = describe(state); });
  sql_.query("COMMIT");
  seen.visibility = std::move(visibility);
  return seen;
}

void Catalog::plan_publication(Publication& publication) const {
  const cdc::PublicationMode mode = config_.debezium.publication_mode;
  if (mode == cdc::PublicationMode::kDisabled)
    throw_setup(fmt::format("publication {} does not exist", config_.publication), "Create it, or change `publication_autocreate_mode`.");
  if (mode == cdc::PublicationMode::kFiltered && config_.tables.empty())
    throw_setup(fmt::format("publication {} does not exist", config_.publication), "Create it, or list the tables in `tables`.");
  publication.all_tables = mode == cdc::PublicationMode::kAllTables;
  publication.via_root = config_.debezium.publish_via_partition_root;
}

std::string Catalog::publication_options() const {
  const bool generated = PQserverVersion(sql_.get()) >= kGeneratedColumnsVersion;
  return fmt::format("{} WITH (publish_via_partition_root = {}{})", publication_.all_tables ? " FOR ALL TABLES" : "", publication_.via_root,
                     generated ? ", publish_generated_columns = stored" : "");
}

std::string Catalog::publication_statement(const Observation& observation) const {
  const std::string create = "CREATE PUBLICATION " + quote(config_.publication);
  std::string tables;
  std::set<std::string> schemas;
  for (const auto& [oid, table] : observation.tables) {
    if ((table->blocked && !table->needs_owner) || publication_.all_tables) continue;
    append_item(tables, "ONLY " + table->name.sql());
    schemas.insert(string_literal(table->name.schema));
  }
  if (tables.size() <= kHintTableListBytesMax) return create + (tables.empty() ? "" : " FOR TABLE " + tables) + publication_options();
  return fmt::format(kPublishSchemas, string_literal(create + " FOR TABLE "), fmt::join(schemas, ", "),
                     string_literal(publication_options()));
}

void Catalog::create_publication() {
  std::string statement = "CREATE PUBLICATION " + quote(config_.publication) + publication_options();
  if (config_.debezium.publication_mode == cdc::PublicationMode::kFiltered)
    statement += fmt::format("; COMMENT ON PUBLICATION {} IS '{} {}'", quote(config_.publication), kManagedComment, config_.slot);
  try {
    sql_.query(statement);
  } catch (const SqlError& error) {
    if (!publication_.all_tables || error.sqlstate() != "42501") throw;
    throw_setup(fmt::format("the user may not create publication {}", config_.publication), all_tables_hint(statement));
  }
}

Observation Catalog::describe(const CdcState& state) {
  Observation seen{.visibility = {}, .tables = {}, .existing = {}, .warnings = {}};
  CatalogListing listing(sql_, config_.publication);
  if (!listing.publication.exists) plan_publication(listing.publication);
  publication_ = listing.publication;
  seen.publishes_all = publication_.exists && publication_.all_tables;
  TableSelection::Result selected = selection_.select(sql_, listing, state);
  std::vector<Oid> oids;
  oids.reserve(selected.tables.size());
  for (const auto& [oid, entry] : selected.tables) oids.push_back(oid);
  auto columns = CatalogListing::columns(sql_, oids);
  auto types = CatalogListing::type_members(sql_, columns);

  TableDescriber describer{.config = config_,
                           .selection = selection_,
                           .listing = listing,
                           .state = state,
                           .captured_columns = columns,
                           .user = quote(PQuser(sql_.get())),
                           .server_version = PQserverVersion(sql_.get())};
  std::set<std::string> unused(config_.exclude_columns.begin(), config_.exclude_columns.end());
  TableDetails::Tables tables;
  for (const bool known_tables : {true, false}) {
    std::vector<TableName> former_roots;
    for (const auto& [oid, entry] : selected.tables) {
      const auto known = state.table(oid);
      if ((known != nullptr) != known_tables) continue;
      TableDefinition& table = tables[oid] = describer.describe(listing.tables.at(oid), columns[oid], types[oid], known.get());
      table.entry = entry;
      for (const auto& [number, excluding] : table.shape.excluded) unused.erase(excluding);
      if (known && known->shape && may_have_lost_partition(*known, table)) former_roots.push_back(known->name);
    }
    describer.former_roots = std::move(former_roots);
  }
  TableDetails(config_, sql_).add(tables, listing, state);

  const auto column_types = std::make_shared<ColumnTypes>();
  for (auto& [oid, table] : tables) {
    for (const SourceColumn& column : table.columns) column_types->expect(column.type, column.collation);
    table.types = column_types;
    seen.tables[oid] = std::make_shared<TableDefinition>(std::move(table));
  }
  for (const auto& [oid, table] : listing.tables) seen.existing.insert(oid);
  if (config_.defer_tables && !config_.snapshot_only) defer_unfollowable_tables(listing, seen);
  seen.warnings = std::move(selected.unmatched);
  seen.excluded = selected.excluded;
  for (const auto& [schema, skipped] : selected.skipped)
    (skipped.is_expected && !tables.empty() ? seen.notes : seen.warnings)[quote(schema) + ".*"] = skipped.reason;
  warn_of_renamed_exclusions(listing, selected, seen);
  warn_of_uncaptured_tables(describer, seen);
  if (!config_.snapshot_only) find_unwanted(describer, selected, seen);
  for (const std::string& entry : unused) {
    if (cdc::NamePattern::parse(entry)->has_wildcard()) continue;
    seen.warnings[entry] = {"postgres.no_column", fmt::format("`{}` in `exclude_columns` matches no captured column", entry),
                            "Write schema.table.column. Names with capitals need double quotes, as in SQL."};
  }
  if (!listing.publication.all_changes && !config_.snapshot_only) {
    seen.warnings[""] = {"postgres.partial_publication", fmt::format("publication {} omits some kinds of changes", config_.publication),
                         "For a mirror, set publish = 'insert, update, delete, truncate' on the publication."};
  }
  return seen;
}

// A table that is published again would lack its row filter and column list, so it keeps an entry that has one.
void Catalog::find_unwanted(const TableDescriber& describer, const TableSelection::Result& selected, Observation& seen) const {
  if (config_.tables.empty()) return;
  for (const auto& [oid, table] : describer.listing.tables) {
    if (table.listed_entry.empty() || selected.tables.contains(oid)) continue;
    const bool is_excluded = selected.excluded.contains(oid) || selection_.excluding(table.name) != nullptr;
    if (!is_excluded && !describer.state.table(oid)) continue;
    if (!table.has_row_filter && table.column_list.empty()) seen.unwanted.push_back(table.name);
    Problem harm = publication_.all_changes ? describer.harm_of_publishing(table, {}) : Problem();
    if (!harm) continue;
    harm.hint =
        fmt::format("The table is not captured. If nothing else reads it from the publication, run ALTER PUBLICATION {} DROP TABLE {}.",
                    quote(config_.publication), table.name.sql());
    seen.warnings[table.name.sql()] = std::move(harm);
  }
}

void Catalog::require_usable(const Observation& observation) {
  const Rows facts =
      publication_.exists ? Rows() : sql_.query("SELECT pg_is_in_recovery(), has_database_privilege(current_database(), 'CREATE')");
  if (facts && facts.flag(0, 0)) {
    throw_setup(fmt::format("publication {} does not exist, and the server is a standby", config_.publication),
                fmt::format("As the tables' owner, run {} on the primary.", publication_statement(observation)));
  }
  const auto is_usable = [](const auto& item) { return !item.second->blocked; };
  const auto needs_owner = [](const auto& item) { return item.second->needs_owner; };
  if (!publication_.exists && !publication_.all_tables && std::ranges::none_of(observation.tables, is_usable) &&
      std::ranges::any_of(observation.tables, needs_owner)) {
    throw_setup(
        fmt::format("the user may not create publication {}, because it does not own the tables", config_.publication),
        fmt::format("Make the user a member of the owner's role, or run {} as an administrator.", publication_statement(observation)));
  }
  if (facts && !facts.flag(0, 1)) {
    throw_setup(fmt::format("the user may not create publication {}", config_.publication),
                publication_.all_tables
                    ? all_tables_hint(publication_statement(observation))
                    : fmt::format("Grant CREATE on the database, or run {} as an administrator.", publication_statement(observation)));
  }
  const Problem* first = nullptr;
  for (const auto& [oid, table] : observation.tables) {
    const Problem& problem = table->blocked || !config_.snapshot ? table->blocked : table->unreadable;
    if (!problem) return;
    if (first == nullptr) first = &problem;
  }
  for (const std::string& entry : config_.tables) {
    const auto warning = observation.warnings.find(entry);
    // A pattern may be waiting for its first table.
    if (first == nullptr && warning != observation.warnings.end() && !cdc::NamePattern::parse(entry)->has_wildcard())
      first = &warning->second;
  }
  if (first != nullptr) throw_setup(first->text, first->hint);
}

bool Catalog::is_standby() {
  return sql_.query("SELECT pg_is_in_recovery()").flag(0, 0);
}

// The stream waits meanwhile, so a locked table is left for the next time.
std::map<Oid, std::string> Catalog::alter_publication(std::string_view verb, std::span<const TableName> tables) {
  std::map<Oid, std::string> failures;
  const auto alter = [&](std::span<const TableName> part) {
    std::string list;
    for (const TableName& table : part) append_item(list, "ONLY " + table.sql());
    try {
      sql_.query(fmt::format("SET LOCAL lock_timeout = '200ms'; ALTER PUBLICATION {} {} TABLE {}", quote(config_.publication), verb, list));
      return true;
    } catch (const SqlError& error) {
      // A migration may have renamed or dropped the table since it was listed.
      if (part.size() == 1) failures[part.front().oid] = error.sqlstate() == "42P01" ? "" : error.what();
      return false;
    }
  };
  for (std::size_t start = 0; start < tables.size(); start += kTablesPerAlter) {
    const auto part = tables.subspan(start, std::min(kTablesPerAlter, tables.size() - start));
    if (alter(part) || part.size() == 1) continue;
    for (std::size_t i = 0; i < part.size(); ++i) alter(part.subspan(i, 1));
  }
  return failures;
}

void Catalog::join_publication() {
  const std::string& comment = publication_.comment;
  if (!publication_.owned || !comment.starts_with(kManagedComment) ||
      (comment + ' ').find(' ' + config_.slot + ' ', kManagedComment.size()) != std::string::npos)
    return;
  if (is_standby()) return;
  sql_.query(fmt::format("COMMENT ON PUBLICATION {} IS {}", quote(config_.publication), string_literal(comment + ' ' + config_.slot)));
}

// The server does not tell which publications a slot reads. A job of an older release or another user does not join the comment, and may
// have the same default name.
bool Catalog::is_sole_reader() {
  if (!publication_.owned || !publication_.comment.starts_with(kManagedComment)) return false;
  return sql_
      .query(R"(
          SELECT FROM pg_replication_slots WHERE database = current_database() AND plugin = 'pgoutput' AND NOT temporary AND slot_name <> $1
            AND (NOT $2::bool OR slot_name::text = ANY (string_to_array($3, ' '))))",
             {config_.slot, config_.has_own_publication ? "t" : "f", publication_.comment.substr(kManagedComment.size())})
      .empty();
}

bool Catalog::unpublish(const std::vector<TableName>& tables) {
  return !tables.empty() && is_sole_reader() && alter_publication("DROP", tables).size() < tables.size();
}

Observation Catalog::publish(const CdcState& state) {
  Observation seen = observe(state);
  join_publication();
  const bool may_alter = config_.debezium.publication_mode == cdc::PublicationMode::kFiltered;
  const bool changed = !publication_.exists || (may_alter && unpublish(seen.unwanted));
  if (!publication_.exists) create_publication();
  std::vector<TableName> missing;
  for (const auto& [oid, table] : seen.tables) {
    if (!table->published && !table->blocked && may_alter) missing.push_back(table->name);
  }
  std::map<Oid, std::string> failures = alter_publication("ADD", missing);
  if (changed || failures.size() < missing.size()) seen = observe(state);
  for (auto& [oid, table] : seen.tables) {
    if (table->published || table->blocked) continue;
    auto failed = std::make_shared<TableDefinition>(*table);
    const std::string& failure = failures[oid];
    failed->awaits_publication = may_alter && failure.empty();
    failed->blocked = {"postgres.table",
                       fmt::format("table {} is not in publication {} yet{}{}", table->name.sql(), config_.publication,
                                   failure.empty() ? "" : ": ", failure),
                       may_alter ? fmt::format("The connector retries. If it may not change the publication, run ALTER PUBLICATION {} ADD "
                                               "TABLE ONLY {} on the primary, as an administrator.",
                                               quote(config_.publication), table->name.sql())
                                 : "Add the table to the publication, or set `publication_autocreate_mode` to `filtered`."};
    table = std::move(failed);
  }
  return seen;
}

bool Catalog::is_empty(Oid partition) {
  try {
    return sql_
        .query(fmt::format("SET LOCAL lock_timeout = '200ms'; SELECT pg_relation_size({0}) = 0 AND pg_relation_filenode({0}) = {0}",
                           partition))
        .flag(0, 0);
  } catch (const SqlError&) {
    return false;
  }
}

bool Catalog::has_row_before(const std::string& sql_name, Oid table, std::uint32_t xid) {
  try {
    const Rows rows = sql_.query(fmt::format("SET LOCAL lock_timeout = '200ms'; SELECT xmin, tableoid FROM ONLY {} LIMIT 100", sql_name));
    for (int i = 0; i < rows.size(); ++i) {
      if (rows.number(i, 1) == table && static_cast<std::int32_t>(static_cast<std::uint32_t>(rows.number(i, 0)) - xid) < 0) return true;
    }
    return false;
  } catch (const SqlError&) {
    return false;
  }
}

std::string row_filter(Connection& sql, const std::string& publication, Oid table) {
  if (PQserverVersion(sql.get()) < kRowFiltersVersion) return "true";
  const Rows rows = sql.query(kRowFilterQuery, {publication, std::to_string(table)});
  return rows.empty() ? "true" : rows.text(0, 0);
}

bool holds_unchecked_text(const Connection& sql) {
  const char* const encoding = PQparameterStatus(sql.get(), "server_encoding");
  return encoding != nullptr && std::string_view(encoding) == "SQL_ASCII";
}

}  // namespace sluice::postgres
