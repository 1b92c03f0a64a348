// SPDX-License-Identifier: Apache-2.0
// With `row_views`, a table that keeps old versions of its rows has a private name, and a view of the current rows has the table's own.
// The server's tables, and not the setting, decide which layout an existing table has.
//
// A very long name is replaced by a hash in the name of its versions table.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server.hpp"

namespace sluice::clickhouse_sink {

inline constexpr std::string_view kVersionsPrefix = "_sluice_versions_";

[[nodiscard]] std::string versions_table(std::string_view name);
// The start of the comment of each view that the sink maintains for `storing_table`.
[[nodiscard]] std::string view_comment_prefix(std::string_view storing_table);

// The table that stores the rows of `name`. The view of a dropped table does not count.
[[nodiscard]] std::optional<std::string> find_storing_table(Server& server, const Settings& settings, const std::string& name);
// Returns the name under which to create the missing table `name`. Without a view, it first drops one that a dropped table has left.
[[nodiscard]] std::string free_storing_name(Server& server, const Settings& settings, const std::string& name, bool with_view);

}  // namespace sluice::clickhouse_sink
