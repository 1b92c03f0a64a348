// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/binding.hpp>

namespace sluice::sql {

enum class Mode : std::uint8_t { kInsert, kUpsert, kCdc };
constexpr auto enum_names(Mode /*tag*/) {
  return std::to_array<EnumName<Mode>>({{"insert", Mode::kInsert}, {"upsert", Mode::kUpsert}, {"cdc", Mode::kCdc}});
}

// The settings of every SQL sink. Each sink binds them itself, because limits and descriptions depend on the database.
struct SinkSettings {
  Mode mode = Mode::kInsert;
  std::string table;
  std::vector<std::string> key_columns;
  std::string payload_column;
  std::string offsets_table;
  bool ignore_unknown_fields = false;
  bool apply_truncates = true;
  bool create_tables = false;
  bool drop_columns = true;
  bool keep_existing_rows = false;

  bool table_is_template = false;

  // Sets table_is_template.
  void find_placeholders();
  // The configured table, or else `fallback`, which is the rendered name if `table` is a template.
  [[nodiscard]] std::string_view table_or(std::string_view fallback) const { return table.empty() || table_is_template ? fallback : table; }
  void validate_names() const;
  void validate_mode() const {
    if (mode == Mode::kCdc && !payload_column.empty()) throw ConfigError("/payload_column", "`payload_column` does not apply in cdc mode");
  }
};

}  // namespace sluice::sql
