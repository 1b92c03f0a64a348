// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/app/commands/copy/publication.hpp"

namespace sluice::app {

// Writes a temporary file, and then renames, prints or uploads it. It stores no attempt, so an interrupted export starts over.
// If the rows go to standard output, everything else that the process prints goes to standard error.
[[nodiscard]] std::unique_ptr<Publication> make_staged_file(CopyState& state);

}  // namespace sluice::app
