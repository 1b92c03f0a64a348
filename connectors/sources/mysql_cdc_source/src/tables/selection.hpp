// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>

#include "connectors/lib/cdc/name_pattern.hpp"
#include "connectors/lib/debezium/name_filter.hpp"
#include "server/server.hpp"

namespace sluice::mysql_cdc {

// Applies the settings `database`, `tables`, `exclude_tables` and `exclude_columns`, and Debezium's lists of databases and tables.
class Selection {
 public:
  Selection(const Settings& settings, Server& server);

  [[nodiscard]] bool selects(const TableName& name) const;
  // Whether an entry whose table part has a wildcard selects it.
  [[nodiscard]] bool selects_by_pattern(const TableName& name) const;
  [[nodiscard]] bool excludes_table(const TableName& name) const;
  // Whether the table had an excluded name, and only a pattern selects its present one.
  [[nodiscard]] bool withholds(const TableState& table) const;
  // Whether one entry of `tables` selects the table, or one of `exclude_columns` excludes the column.
  [[nodiscard]] bool entry_selects(std::size_t entry, const TableName& name) const;
  [[nodiscard]] bool entry_excludes(std::size_t entry, const TableState& table, const std::string& column) const;
  // An excluded column stays excluded when it or its table is renamed.
  [[nodiscard]] bool excludes(const TableState& table, const std::string& column) const;
  // Whether an entry of `exclude_columns` applies to the table, whichever columns it has.
  [[nodiscard]] bool has_exclusions(const TableState& table) const;
  // Whether an entry applies to a table called `name`, but not to `table`.
  [[nodiscard]] bool adds_exclusions(const TableName& name, const TableState& table) const;
  // Nothing if a pattern can match any database.
  [[nodiscard]] std::optional<std::set<std::string>> databases() const;

  // The connector's own database is to sinks what `public` is in PostgreSQL, and has an empty schema.
  [[nodiscard]] std::string schema(const TableName& name) const { return name.database == database_ ? "" : name.database; }
  [[nodiscard]] std::string label(const TableName& name) const {
    return name.database == database_ ? name.table : name.database + '.' + name.table;
  }
  [[nodiscard]] const std::string& database() const { return database_; }
  [[nodiscard]] bool has_filter() const { return filter_.filters_tables(); }
  [[nodiscard]] bool allows_excluded_columns() const { return !is_drop_in_; }

 private:
  [[nodiscard]] bool is_listed_by_name(const TableName& name) const { return listed_names_.matches(name.database + '.' + name.table); }
  [[nodiscard]] bool entry_applies(std::size_t entry, const TableState& table) const;

  bool is_drop_in_;
  std::string database_;
  debezium::NameFilter filter_;
  debezium::RegexList listed_names_;     // the entries of Debezium's include list whose table part has no wildcard
  debezium::RegexList listed_patterns_;  // its other entries
  std::vector<cdc::NamePattern> tables_;
  std::vector<cdc::NamePattern> excluded_tables_;
  std::vector<cdc::NamePattern> excluded_columns_;
};

// `entry` has passed Settings::validate.
[[nodiscard]] inline cdc::NamePattern pattern_of(std::string_view entry) {
  return cdc::NamePattern::parse(entry, cdc::NamePattern::Syntax::kMysql).value();
}

}  // namespace sluice::mysql_cdc
