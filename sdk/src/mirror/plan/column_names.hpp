// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include <sluice/mirror/column_plan.hpp>

namespace sluice::mirror {

[[nodiscard]] inline std::string ascii_folded(std::string text) {
  for (char& c : text) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return text;
}

// The existing columns by the names that they have after the steps so far.
class ColumnNames {
 public:
  ColumnNames(const FoundTable& table, bool ignores_case) : ignores_case_(ignores_case) {
    for (const PlanColumn& column : table.columns) set(column.name, &column);
  }

  [[nodiscard]] std::string spelling(const std::string& name) const { return ignores_case_ ? ascii_folded(name) : name; }
  // Null if there is none.
  [[nodiscard]] const PlanColumn* find(const std::string& name) const {
    const auto found = columns_.find(spelling(name));
    return found == columns_.end() ? nullptr : found->second;
  }
  void set(const std::string& name, const PlanColumn* column) { columns_[spelling(name)] = column; }

 private:
  std::map<std::string, const PlanColumn*> columns_;
  bool ignores_case_;
};

}  // namespace sluice::mirror
