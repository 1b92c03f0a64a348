// SPDX-License-Identifier: Apache-2.0
// The keys of a Parquet file's rows, in a form that does not depend on the types of its columns.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/context.hpp>
#include <sluice/json_document.hpp>

namespace sluice::s3 {

struct KeyColumn {
  std::string name{};
  bool is_text = true;  // by its description; it decides only for a value in the path

  bool operator==(const KeyColumn&) const = default;
};

// Both members have one entry for each column, ended by a zero byte.
struct RowKey {
  std::string values{};     // 7, 7.00 and "7.0" are alike, and so are the spellings of a time
  std::string spellings{};  // tell the texts "7" and "7.0" apart

  // A column can become text, so a text matches the number or time that it spells. Two texts must be equal.
  [[nodiscard]] bool matches(const RowKey& other) const;
};

// Equal for two JSON objects that have the same key.
[[nodiscard]] std::string key_text(JsonValue row, const std::vector<KeyColumn>& columns);

// One entry for each row, which is empty if the row lacks a value. `path` is the file's key or directory. Bad content throws
// std::runtime_error.
[[nodiscard]] std::vector<std::optional<RowKey>> read_row_keys(std::string_view path, std::string_view body,
                                                               const std::vector<KeyColumn>& columns, const Context& context);

}  // namespace sluice::s3
