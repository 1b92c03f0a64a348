// SPDX-License-Identifier: Apache-2.0
// The columns of the table that stands for a MongoDB collection. docs/internals/change-protocol.md specifies their values.
#pragma once

#include <string_view>

namespace sluice::mongodb {

inline constexpr std::string_view kKeyColumn = "_id";
// The second key column of a table with `plain_values`.
inline constexpr std::string_view kKeyTypeColumn = "_id_type";
inline constexpr std::string_view kJsonColumn = "doc";
// Replaces kJsonColumn for a MongoDB target. It holds the document's BSON in base64.
inline constexpr std::string_view kBsonColumn = "_sluice_bson";

// The unchecked parts of an entry of the source's setting `columns`, "COLLECTION.NAME" = "TYPE from PATH". They view the entry.
struct ColumnSetting {
  static constexpr std::string_view kPathKeyword = " from ";

  std::string_view collection;
  std::string_view name;
  std::string_view type;
  std::string_view path;  // defaults to the name

  [[nodiscard]] static constexpr ColumnSetting split(std::string_view key, std::string_view value) {
    const std::size_t dot = key.rfind('.');
    const std::size_t keyword = value.find(kPathKeyword);
    const std::string_view name = key.substr(dot + 1);
    return {.collection = key.substr(0, dot == std::string_view::npos ? 0 : dot),
            .name = name,
            .type = value.substr(0, keyword),
            .path = keyword == std::string_view::npos ? name : value.substr(keyword + kPathKeyword.size())};
  }
};

}  // namespace sluice::mongodb
