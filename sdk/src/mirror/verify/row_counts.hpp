// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/context.hpp>
#include <sluice/mirror/table_target.hpp>

namespace sluice::mirror {

// Answers the steps `inspect`, `count` and `columns` of docs/internals/copy.md. It changes nothing, and needs no state of the engine.
[[nodiscard]] std::string count_target_rows(TableTarget& target, const Context& context, JsonValue request);

}  // namespace sluice::mirror
