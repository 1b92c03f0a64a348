// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/mysql/connection.hpp"

namespace sluice::mysql {

// Adds to descriptions what decides the usual types and names of their tables in PostgreSQL.
class ValueSurvey {
 public:
  ValueSurvey(Connection& sql, const Context& context);

  // `name` is a table of the current database, and `table` is from read_schema. Reads the table at most once, besides its indexes.
  void add_to(cutover::Table& table, const std::string& name);

 private:
  struct Place {
    std::string database;
    std::string table;
  };

  // For each condition, whether a row meets it. A table that cannot be read in the remaining time counts as having no such row.
  [[nodiscard]] std::vector<bool> find_any(const Place& place, const std::vector<std::string>& conditions, bool has_index);
  // Whether the column refers to one, directly or through others, that has a misfit.
  [[nodiscard]] bool refers_to_misfit(const Place& place, const cutover::Table& table, const cutover::Column& column);
  [[nodiscard]] bool has_misfit(const Place& place, const std::string& column);

  Connection& sql_;
  const Context& context_;
  const std::uint64_t deadline_ns_;
  std::map<std::string, bool> misfits_;  // of the referenced columns, by their qualified names
};

}  // namespace sluice::mysql
