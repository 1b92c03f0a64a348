// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/app/commands/copy/publication.hpp"

namespace sluice::app {

// Loads files into a SQL table, which gets all rows or none. The load of one of several tables leaves the publication to its parent.
[[nodiscard]] std::unique_ptr<Publication> make_staged_table(CopyState& state);

}  // namespace sluice::app
