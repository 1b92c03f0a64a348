// SPDX-License-Identifier: Apache-2.0
// Helpers for the tests of a connector's settings.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace sluice::testing {

// Top-level keys with their values as JSON text: {{"url", R"("http://localhost")"}, {"page_size", "2"}}.
using ConfigKeys = std::map<std::string, std::string>;

// Returns the JSON object of `base` with `changes` added or replaced.
[[nodiscard]] std::string config_json(const ConfigKeys& base, const ConfigKeys& changes = {});

// Returns "" if the Markdown file contains `table`, the result of config_table, and otherwise what to do. With SLUICE_UPDATE_README in the
// environment it replaces the file's settings table instead.
[[nodiscard]] std::string check_readme_table(const std::string& path, std::string_view table);

}  // namespace sluice::testing
