// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "runtime/app/commands/copy/address.hpp"
#include "runtime/app/commands/copy/copy.hpp"

namespace sluice::app {

// What a copy writes to a destination that is no database.
struct OutputChoice {
  bool is_one_file = false;   // or one object, or standard output
  std::string format{};       // as --format names it
  std::string compression{};  // as --compression names it; empty for the format's default
  char delimiter = ',';
};

// Combines the destination's name with --format and --compression. Every error is a usage error.
[[nodiscard]] Result<OutputChoice> choose_output(const CopyAddress& destination, const CopyOptions& options);

}  // namespace sluice::app
