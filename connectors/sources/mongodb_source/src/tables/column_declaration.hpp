// SPDX-License-Identifier: Apache-2.0
// The setting `columns`, whose entries are "COLLECTION.COLUMN" = "TYPE from PATH".
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/change/type.hpp>

namespace sluice::mongodb_source {

struct ColumnDeclaration {
  std::string name;
  Type type;
  std::vector<std::string> path;  // field names or array indexes
  bool is_id = false;             // a string that is equal exactly for the values that MongoDB finds equal

  // The type and path in a canonical form. It is stored.
  [[nodiscard]] std::string definition() const;
};

// By collection. The columns are sorted by name.
using ColumnDeclarations = std::map<std::string, std::vector<ColumnDeclaration>, std::less<>>;

// Throws ConfigError.
[[nodiscard]] ColumnDeclarations parse_columns(const std::map<std::string, std::string>& setting);

}  // namespace sluice::mongodb_source
