// SPDX-License-Identifier: Apache-2.0
// The rows of a CSV file, indexed by one column.
#pragma once

#include <string>
#include <unordered_map>

#include "codec/value/value.hpp"
#include "core/base/result.hpp"

namespace sluice::transform {

class LookupTable {
 public:
  enum class Duplicates : std::uint8_t { kFail, kFirst, kLast };
  struct Layout {
    std::string_view key_column{};
    std::vector<std::string_view> columns{};  // to keep; empty for all but the key
    std::string_view delimiters = ",;\t|";    // the header decides between them
    std::string_view encoding = "auto";
    Duplicates duplicates = Duplicates::kFail;
  };

  // The header is the first line that has the key column. An error names the line.
  [[nodiscard]] static Result<LookupTable> read(std::string_view bytes, const Layout& layout);

  [[nodiscard]] std::span<const std::string_view> columns() const { return columns_; }
  // One cell per column; empty if no row has the key.
  [[nodiscard]] std::span<const std::string_view> find(std::string_view key) const;

 private:
  class Reader;

  Arena text_;  // all views point into it
  std::vector<std::string_view> columns_;
  std::vector<std::string_view> cells_;
  std::unordered_map<std::string_view, std::size_t> rows_;  // the index of each key's first cell
};

}  // namespace sluice::transform
