// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace sluice::cdc {

// Trouble with one table or setting, which does not stop the connector.
struct Problem {
  std::string code = {};  // empty if there is none
  std::string text = {};
  std::string hint = {};

  explicit operator bool() const { return !code.empty(); }
  friend bool operator==(const Problem&, const Problem&) = default;
};

}  // namespace sluice::cdc
