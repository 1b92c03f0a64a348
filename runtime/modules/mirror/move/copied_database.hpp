// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/app/commands/copy/database_move.hpp"

namespace sluice::app {

// `console` outlives the result.
[[nodiscard]] std::unique_ptr<DatabaseMove> make_copied_database(const Console& console, MoveRequest request);

}  // namespace sluice::app
