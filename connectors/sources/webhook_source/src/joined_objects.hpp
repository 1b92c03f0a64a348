// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>
#include <vector>

namespace sluice::webhook_source {

// Splits JSON objects that follow each other, as `curl --data` sends a file of JSON Lines. Returns nothing unless the whole text consists
// of at least two valid objects and white space.
[[nodiscard]] std::vector<std::string_view> split_joined_objects(std::string_view text);

}  // namespace sluice::webhook_source
