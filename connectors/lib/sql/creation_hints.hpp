// SPDX-License-Identifier: Apache-2.0
// Hints for a table or column that the target lacks. Connect and `copy` translate the settings that they name.
#pragma once

#include "connectors/lib/sql/sink_settings.hpp"

namespace sluice::sql {

// For a sink that may not create the table.
[[nodiscard]] inline const char* missing_table_hint(const SinkSettings& settings) {
  return settings.create_tables ? "Create it, or remove `create_scope`." : "Create it, or set `create_tables = true`.";
}

// `ignore_unknown_fields` does not skip an essential field, such as a key or the payload.
[[nodiscard]] inline const char* missing_column_hint(const SinkSettings& settings, bool is_essential) {
  if (settings.may_add_column()) return is_essential ? "Add the column." : "Add the column, or set `ignore_unknown_fields`.";
  if (settings.create_tables) return "Add the column, or remove `create_scope`.";
  return is_essential ? "Add the column, or set `create_tables`." : "Add the column, or set `create_tables` or `ignore_unknown_fields`.";
}

}  // namespace sluice::sql
