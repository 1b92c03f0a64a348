// SPDX-License-Identifier: Apache-2.0
// The two key columns of a table with `plain_values`. docs/internals/change-protocol.md specifies them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "bson_value.hpp"

namespace sluice::mongodb_source {

struct RowKey {
  std::string text;  // the `_id` as the column `doc` spells it
  std::string type;  // tells apart the ids with the same text

  // `key` comes from mongodb::key_of_id(). Passing its value as `id` saves parsing it.
  void assign(std::string_view key, BsonValue id = {});
  // The inverse of assign(). Returns nothing if no `_id` has these columns.
  [[nodiscard]] std::optional<std::string> key() const;

  bool operator==(const RowKey&) const = default;
};

}  // namespace sluice::mongodb_source
