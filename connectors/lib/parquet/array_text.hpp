// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::parquet {

using ArrayItems = std::vector<std::optional<std::string>>;

// Splits PostgreSQL's text of an array, such as {1,NULL,"a b"}. Returns nothing unless it has one dimension that starts at 1.
[[nodiscard]] std::optional<ArrayItems> split_array_text(std::string_view text);

}  // namespace sluice::parquet
