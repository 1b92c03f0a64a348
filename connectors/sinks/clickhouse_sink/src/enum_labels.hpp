// SPDX-License-Identifier: Apache-2.0
// Follows the labels of a source's enum.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "table.hpp"

namespace sluice::clickhouse_sink {

[[nodiscard]] bool only_gains_labels(const Type& before, const Type& after);
// The actions of the ALTER TABLE statements that give a column these labels, beside those of its rows. A type that the owner chose stays.
// The server cannot renumber a key. If that is needed, the result is nothing with `may_reload`; otherwise the new labels come last.
[[nodiscard]] std::optional<std::vector<std::string>> relabelling_actions(const Column& column, const TableColumn& wanted, bool is_in_key,
                                                                          bool may_reload);

}  // namespace sluice::clickhouse_sink
