// SPDX-License-Identifier: Apache-2.0
// What a connector's settings say about change events. `plugin_config` and `transforms` are the JSON texts of ConnectorConfig.
#pragma once

#include <string_view>

namespace sluice::changes {

// The connector's input is probably change events.
[[nodiscard]] bool expects_changes(std::string_view plugin_config, std::string_view transforms);
[[nodiscard]] bool routes_outbox(std::string_view transforms);
// The transforms only edit values. They neither drop nor redirect a table.
[[nodiscard]] bool keeps_tables(std::string_view transforms);
// The source reads each table in a snapshot, and marks its start so that a mirror lists even an empty table.
[[nodiscard]] bool marks_snapshots(std::string_view plugin_config);
// False if the sink's schema has a `mode`, and another one than the mirror's is chosen.
[[nodiscard]] bool is_in_mirror_mode(std::string_view plugin_config, std::string_view schema);
// The sink replaces a table's rows when a snapshot begins. `lists_tables` identifies a mirror whose settings do not show it.
[[nodiscard]] bool replaces_rows(std::string_view plugin_config, bool lists_tables);

}  // namespace sluice::changes
