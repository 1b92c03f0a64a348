// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace sluice::connect {

// Rewrites an aggregation pipeline as Extended JSON. Like MongoDB's Java driver, it accepts single quotes, unquoted names and /regex/
// literals. Returns nothing for other shell syntax, such as ISODate(), or unless the text is an array of objects.
[[nodiscard]] std::optional<std::string> mongodb_pipeline_json(std::string_view text);

}  // namespace sluice::connect
