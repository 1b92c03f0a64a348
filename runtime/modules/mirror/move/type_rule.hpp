// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "runtime/modules/mirror/move/table_schema.hpp"

namespace sluice::app {

// One --type option of `sluice mirror cutover`. The first three members are patterns with `*` and `?`.
struct TypeRule {
  std::string table = "*";
  std::string column = "*";
  std::string source_type = "*";
  std::string type = {};
  std::string text = {};  // as it was given

  [[nodiscard]] static Result<TypeRule> parse(const std::string& text);
};

// Gives each column the type of the last rule that matches it. Fails if a rule matches no column.
[[nodiscard]] Result<void> apply_type_rules(const std::vector<TypeRule>& rules, std::vector<TableSchema>& schemas);

}  // namespace sluice::app
