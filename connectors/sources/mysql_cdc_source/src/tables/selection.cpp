// SPDX-License-Identifier: Apache-2.0
#include "tables/selection.hpp"

#include <algorithm>

namespace sluice::mysql_cdc {
namespace {

// The tables of the server and of a Sluice sink.
bool is_bookkeeping(const TableName& name) {
  const std::string& table = name.table;
  if (name.database == "mysql" || name.database == "sys") return true;
  return table == "sluice_offsets" || table == "sluice_tables" || table == "sluice_held" || table.starts_with("sluice_reload_") ||
         table.starts_with("sluice_load_");
}

// The working tables of gh-ost and pt-online-schema-change.
bool has_migration_name(const std::string& table) {
  constexpr std::array kSuffixes{"_gho", "_ghc", "_del", "_new", "_old"};
  return table.starts_with('_') && std::ranges::any_of(kSuffixes, [&](const char* suffix) { return table.ends_with(suffix); });
}

// The entries of the include list whose table part has a wildcard, or those whose table part has none. A bare dot is a separator.
debezium::RegexList included_tables(const Settings& settings, bool with_wildcard) {
  std::vector<std::string> entries = settings.debezium.table_include_list;
  std::erase_if(entries, [&](std::string_view entry) {
    if (const std::size_t dot = entry.find("\\."); dot != std::string_view::npos) entry.remove_prefix(dot);
    constexpr std::array kWildcards{"*", "+", "?", "[", "{", "\\d", "\\w"};
    const bool has_wildcard = std::ranges::any_of(kWildcards, [&](const char* text) { return entry.find(text) != std::string_view::npos; });
    return has_wildcard != with_wildcard;
  });
  return {entries, "/debezium/table_include_list"};
}

// The dot in an entry may belong to the name of a table in the source's own database.
cdc::NamePattern prefer_exact_name(Server& server, const std::string& database, cdc::NamePattern pattern) {
  if (pattern.size() != 2 || pattern.has_wildcard()) return pattern;
  const std::string name = pattern.part(0) + '.' + pattern.part(1);
  mysql::Connection& sql = server.sql();
  const auto found = sql.query("SELECT 1 FROM information_schema.tables WHERE table_schema = " + sql.literal(database) +
                               " AND table_name = " + sql.literal(name));
  return found.empty() ? pattern : pattern_of(mysql::quote_name(name));
}

}  // namespace

Selection::Selection(const Settings& settings, Server& server)
    : is_drop_in_(settings.debezium.drop_in),
      database_(server.fold(settings.database)),
      filter_(settings.debezium),
      listed_names_(included_tables(settings, /*with_wildcard=*/false)),
      listed_patterns_(included_tables(settings, /*with_wildcard=*/true)) {
  for (const std::string& entry : settings.tables) tables_.push_back(pattern_of(server.fold(entry)));
  if (settings.snapshot_only) {
    for (cdc::NamePattern& pattern : tables_) pattern = prefer_exact_name(server, database_, std::move(pattern));
  }
  for (const std::string& entry : settings.exclude_tables) excluded_tables_.push_back(pattern_of(server.fold(entry)));
  for (const std::string& entry : settings.exclude_columns) excluded_columns_.push_back(pattern_of(lower_case(entry)));
}

bool Selection::entry_selects(std::size_t entry, const TableName& name) const {
  const cdc::NamePattern& pattern = tables_[entry];
  const auto needs_name = [&] { return is_bookkeeping(name) || (has_migration_name(name.table) && !is_listed_by_name(name)); };
  return (pattern.size() > 1 || name.database == database_) && pattern.matches({name.database, name.table}) &&
         !(pattern.has_wildcard() && needs_name()) && filter_.selects_table(name.database, name.table);
}

bool Selection::selects(const TableName& name) const {
  for (std::size_t entry = 0; entry < tables_.size(); ++entry) {
    if (entry_selects(entry, name)) return !excludes_table(name);
  }
  return false;
}

bool Selection::excludes_table(const TableName& name) const {
  return std::ranges::any_of(excluded_tables_, [&](const cdc::NamePattern& p) { return p.matches({name.database, name.table}); });
}

bool Selection::withholds(const TableState& table) const {
  if (table.withheld_as.table.empty() || !excludes_table(table.withheld_as)) return false;
  for (std::size_t entry = 0; entry < tables_.size(); ++entry) {
    if (!tables_[entry].has_wildcard() && entry_selects(entry, table.name)) return false;
  }
  return true;
}

bool Selection::selects_by_pattern(const TableName& name) const {
  const bool has_list = !listed_names_.empty() || !listed_patterns_.empty();
  if (has_list && !listed_patterns_.matches(name.database + '.' + name.table)) return false;
  for (std::size_t entry = 0; entry < tables_.size(); ++entry) {
    const cdc::NamePattern& pattern = tables_[entry];
    if (pattern.part(pattern.size() - 1).find_first_of("*?") != std::string::npos && entry_selects(entry, name)) return selects(name);
  }
  return false;
}

bool Selection::entry_excludes(std::size_t entry, const TableState& table, const std::string& column) const {
  const std::string present = lower_case(column);
  const auto note = table.notes.find(present);
  const std::string& earlier = note == table.notes.end() || note->second.excluded_as.empty() ? present : note->second.excluded_as;
  const auto matches = [&](const TableName& name) {
    const TableName folded{lower_case(name.database), lower_case(name.table)};
    return excluded_columns_[entry].matches({folded.database, folded.table, present}) ||
           excluded_columns_[entry].matches({folded.database, folded.table, earlier});
  };
  return matches(table.name) || std::ranges::any_of(table.former_names, matches);
}

bool Selection::excludes(const TableState& table, const std::string& column) const {
  for (std::size_t entry = 0; entry < excluded_columns_.size(); ++entry) {
    if (entry_excludes(entry, table, column)) return true;
  }
  return false;
}

// The entry's column part matches its own text, even with wildcards.
bool Selection::entry_applies(std::size_t entry, const TableState& table) const {
  const cdc::NamePattern& pattern = excluded_columns_[entry];
  return entry_excludes(entry, table, pattern.part(pattern.size() - 1));
}

bool Selection::has_exclusions(const TableState& table) const {
  for (std::size_t entry = 0; entry < excluded_columns_.size(); ++entry) {
    if (entry_applies(entry, table)) return true;
  }
  return false;
}

bool Selection::adds_exclusions(const TableName& name, const TableState& table) const {
  for (std::size_t entry = 0; entry < excluded_columns_.size(); ++entry) {
    if (entry_applies(entry, {.name = name}) && !entry_applies(entry, table)) return true;
  }
  return false;
}

std::optional<std::set<std::string>> Selection::databases() const {
  std::set<std::string> names;
  for (const cdc::NamePattern& pattern : tables_) {
    if (names.insert(pattern.size() == 1 ? database_ : pattern.part(0)).first->find_first_of("*?") != std::string::npos)
      return std::nullopt;
  }
  return names;
}

}  // namespace sluice::mysql_cdc
