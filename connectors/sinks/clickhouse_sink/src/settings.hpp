// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <sluice/http/bulk.hpp>
#include <sluice/name_template.hpp>
#include <sluice/queue/gap_report.hpp>

#include "connectors/lib/tables/settings.hpp"

namespace sluice::clickhouse_sink {

// Server settings that the delivery guarantee needs: a successful INSERT has stored every row.
inline constexpr auto kFixedSettings = std::to_array<std::pair<const char*, const char*>>({{"wait_for_async_insert", "1"},
                                                                                           {"insert_distributed_sync", "1"},
                                                                                           {"distributed_foreground_insert", "1"},
                                                                                           {"input_format_allow_errors_num", "0"},
                                                                                           {"input_format_allow_errors_ratio", "0"}});
inline constexpr const char* kNullSetting = "input_format_null_as_default";
inline constexpr const char* kTokenSetting = "insert_deduplication_token";

inline constexpr const char* kVersionColumn = "_version";
inline constexpr const char* kDeletedColumn = "_deleted";
// The sorting key of a table whose source has no key.
inline constexpr const char* kRowIdColumn = "_row_id";

enum class Mode : std::uint8_t { kInsert, kCdc };
constexpr auto enum_names(Mode /*tag*/) {
  return std::to_array<EnumName<Mode>>({{"insert", Mode::kInsert}, {"cdc", Mode::kCdc}});
}

struct Settings : BulkSettings, GapSettings, tables::TableSettings {
  std::string database{};
  std::string table{};
  Mode mode = Mode::kInsert;
  std::string id_column{};
  bool truncate_decimals = false;
  bool truncate_times = false;
  std::uint32_t insert_rows = 0;
  Duration insert_interval{};
  std::map<std::string, std::string> settings{};
  bool row_views = false;
  std::string checkpoint_table{};
  Secret token{};

  static void bind(Binding<Settings>& b);
  void validate() const;
  // A payload column has the whole record as text.
  [[nodiscard]] values::Inference field_inference() const {
    return text_field.empty() ? inference() : values::Inference{.finds_times = false, .skips_nulls = false};
  }
  [[nodiscard]] NameTemplate table_template() const { return {"/table", table, {.literal_braces = true}}; }
};

}  // namespace sluice::clickhouse_sink
