// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "runtime/definitions/document.hpp"

namespace sluice::definitions {

struct Difference {
  std::string path{};
  boost::json::value before = nullptr;  // null if the key is absent
  boost::json::value after = nullptr;
};

// Compares the real values and returns masked ones, sorted by path. A changed secret is "***" on both sides.
[[nodiscard]] std::vector<Difference> diff(const Document& before, const Document& after, const config::SchemaSource& schemas);

}  // namespace sluice::definitions
