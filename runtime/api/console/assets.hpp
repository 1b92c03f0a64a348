// SPDX-License-Identifier: Apache-2.0
// The files of the web console, compiled into the program.
#pragma once

#include <optional>
#include <string_view>

namespace sluice::web_console {

struct Asset {
  std::string_view content_type;
  std::string_view body;
};

// `name` is relative to web/, such as "ui/dom.js".
[[nodiscard]] std::optional<Asset> find_asset(std::string_view name);

}  // namespace sluice::web_console
