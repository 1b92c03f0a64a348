// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/binding.hpp>

#include "connectors/lib/sql/load_settings.hpp"
#include "connectors/lib/tables/settings.hpp"

namespace sluice::sql {

enum class Mode : std::uint8_t { kInsert, kUpsert, kCdc, kUpdate };
constexpr auto enum_names(Mode /*tag*/) {
  return std::to_array<EnumName<Mode>>(
      {{"insert", Mode::kInsert}, {"upsert", Mode::kUpsert}, {"cdc", Mode::kCdc}, {"update", Mode::kUpdate}});
}

enum class Creation : std::uint8_t { kAll, kTables, kColumns };
constexpr auto enum_names(Creation /*tag*/) {
  return std::to_array<EnumName<Creation>>({{"all", Creation::kAll}, {"tables", Creation::kTables}, {"columns", Creation::kColumns}});
}

enum class OffsetStorage : std::uint8_t { kAlways, kIfAllowed, kNever };
constexpr auto enum_names(OffsetStorage /*tag*/) {
  return std::to_array<EnumName<OffsetStorage>>(
      {{"always", OffsetStorage::kAlways}, {"if_allowed", OffsetStorage::kIfAllowed}, {"never", OffsetStorage::kNever}});
}

// The settings of every SQL sink. Each sink binds them itself, because limits and descriptions depend on the database.
struct SinkSettings : tables::TableSettings {
  Mode mode = Mode::kInsert;
  std::string table;
  std::vector<std::string> key_columns;
  std::string payload_column;
  std::string offsets_table;
  bool drop_columns = true;

  bool follow_description = false;
  Creation create_scope = Creation::kAll;

  OffsetStorage store_offsets = OffsetStorage::kAlways;
  std::string offsets_valid_from;
  std::string load_json;

  bool table_is_template = false;
  LoadSettings load;
  std::string load_target;  // see aim_at_load

  template <typename C>
  static void bind_description(Binding<C>& b) {
    bind_table_key(b, kNativeTypes,
                   "With `create_tables`, prefer native types to text, and keep a value that does not fit beside its column.");
    bind_table_key(b, kInferTypes, kInferTypesDescription);
    bind_table_key(b, kAllowRounding, "Let the server round a value to fit a column that you created, instead of rejecting the row.");
    bind_table_key(b, kAllowApproximation,
                   "Like `allow_rounding`, but only for a value that does not come from a database, in a column of floats or "
                   "of PostgreSQL's finest times.");
    b.template optional<bool>("follow_description", &C::follow_description, false,
                              "Take each record's table and key from its header `sluice.schema`. A tombstone then deletes in every mode.");
    b.template optional<Creation>("create_scope", &C::create_scope, Creation::kAll,
                                  "Limits `create_tables` to new tables, or to new columns of existing ones. Not for `cdc` mode.");
    b.template optional<OffsetStorage>(
        "store_offsets", &C::store_offsets, OffsetStorage::kAlways,
        "With `follow_description`: whether to use `offsets_table`. Without that table, a crash can repeat records.");
    b.template optional<std::string>("offsets_valid_from", &C::offsets_valid_from, "",
                                     "Set by Connect's API: ignore the rows of `offsets_table` from before this time of the database.");
    b.template optional<std::string>("load", &C::load_json, "", {.min = 0, .max = 1U << 24U}, kLoadSettingDescription);
  }
  [[nodiscard]] bool may_create_table() const { return create_tables && create_scope != Creation::kColumns; }
  [[nodiscard]] bool may_add_column() const { return create_tables && create_scope != Creation::kTables; }
  // Sets `table_is_template` and `load`.
  void derive();
  // Makes these the settings with which a session writes the rows of a planned load. `load_target` keeps the configured table.
  void aim_at_load(std::string_view connector);
  [[nodiscard]] const char* rollback_statement() const { return load.direct ? "ROLLBACK TO SAVEPOINT sluice_rows" : "ROLLBACK"; }
  // The configured table, or else `fallback`, which is the rendered name if `table` is a template.
  [[nodiscard]] std::string_view table_or(std::string_view fallback) const { return table.empty() || table_is_template ? fallback : table; }
  void validate_names() const;
  void validate_mode() const {
    if (mode == Mode::kCdc && !payload_column.empty()) throw ConfigError("/payload_column", "`payload_column` does not apply in cdc mode");
    if (mode == Mode::kCdc && create_scope != Creation::kAll)
      throw ConfigError("/create_scope", "`create_scope` does not apply in cdc mode");
    if (mode == Mode::kUpdate && !follow_description) throw ConfigError("/mode", "update mode needs `follow_description`");
    if (!offsets_valid_from.empty() && store_offsets == OffsetStorage::kAlways)
      throw ConfigError("/offsets_valid_from", R"(`offsets_valid_from` does not apply with `store_offsets = "always"`)");
    if (store_offsets != OffsetStorage::kAlways && (!follow_description || load.is_set))
      throw ConfigError("/store_offsets", "`store_offsets` needs `follow_description`, and does not apply to a load");
    if (follow_description && (mode == Mode::kCdc || !table.empty() || !key_columns.empty() || !payload_column.empty()))
      throw ConfigError("/follow_description", "`follow_description` excludes cdc mode, `table`, `key_columns` and `payload_column`");
  }
};

}  // namespace sluice::sql
