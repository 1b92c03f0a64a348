// SPDX-License-Identifier: Apache-2.0
// Debezium's include and exclude lists.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "connectors/lib/cdc/capture_settings.hpp"

namespace re2 {
class RE2;
}

namespace sluice::debezium {

// Regular expressions in RE2's syntax. Each must match a whole name, and ignores case.
class RegexList {
 public:
  // Throws ConfigError for `pointer` if an expression is invalid.
  RegexList(const std::vector<std::string>& expressions, const char* pointer);

  [[nodiscard]] bool empty() const { return expressions_.empty(); }
  [[nodiscard]] bool matches(const std::string& name) const;

 private:
  std::vector<std::shared_ptr<const re2::RE2>> expressions_;
};

// Selects tables and columns by their present names. Without lists, it selects everything. MySQL's database counts as the schema.
class NameFilter {
 public:
  // Throws ConfigError if a list is invalid.
  explicit NameFilter(const cdc::DebeziumSettings& settings);

  [[nodiscard]] bool filters_tables() const { return schemas_.is_set() || tables_.is_set(); }
  // The signal table is always selected.
  [[nodiscard]] bool selects_table(const std::string& schema, const std::string& table) const;
  [[nodiscard]] bool selects_column(const std::string& schema, const std::string& table, const std::string& column) const;

 private:
  struct Lists {
    RegexList included;
    RegexList excluded;

    [[nodiscard]] bool is_set() const { return !included.empty() || !excluded.empty(); }
    [[nodiscard]] bool selects(const std::string& name) const {
      return (included.empty() || included.matches(name)) && !excluded.matches(name);
    }
  };

  std::string signal_table_;
  Lists schemas_;
  Lists tables_;
  Lists columns_;
};

// Throws RecordError with `code` if a column list is set, because a comparison of tables would reveal the columns that it leaves out.
void refuse_filtered_comparison(const cdc::DebeziumSettings& settings, const char* code);

}  // namespace sluice::debezium
