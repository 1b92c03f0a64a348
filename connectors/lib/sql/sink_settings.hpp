// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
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

  void validate_mode() const {
    if (mode == Mode::kCdc && !payload_column.empty()) throw ConfigError("/payload_column", "`payload_column` does not apply in cdc mode");
  }
};

}  // namespace sluice::sql
