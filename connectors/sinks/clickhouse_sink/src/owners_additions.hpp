// SPDX-License-Identifier: Apache-2.0
// Finds what the owner has added to a table that the sink created, so that its replacement can have it too.
#pragma once

#include <string>
#include <vector>

#include "mirror_tables.hpp"

namespace sluice::clickhouse_sink {

struct OwnersAdditions {
  std::vector<std::string> actions{};  // of an ALTER TABLE, in order
  std::vector<std::string> lost{};     // clauses that no ALTER TABLE can add
};

// `definition` is the CREATE TABLE statement of `old`, as the server prints it.
[[nodiscard]] OwnersAdditions find_owners_additions(const MirrorTable& old, std::string_view definition, const MirrorTable& replacement,
                                                    const mirror::Table& source);

}  // namespace sluice::clickhouse_sink
