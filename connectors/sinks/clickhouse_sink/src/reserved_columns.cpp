// SPDX-License-Identifier: Apache-2.0
#include "reserved_columns.hpp"

#include <array>

#include "settings.hpp"

namespace sluice::clickhouse_sink {
namespace {

constexpr auto kStoredVirtualColumns = std::to_array<std::string_view>({"_block_number", "_block_offset", "_row_exists"});
constexpr auto kComputedVirtualColumns = std::to_array<std::string_view>(
    {"_database", "_disk_name", "_distance", "_part", "_part_data_version", "_part_granule_offset", "_part_index", "_part_offset",
     "_part_starting_offset", "_part_uuid", "_partition_id", "_partition_value", "_sample_factor", "_table"});
constexpr std::array<std::string_view, 3> kMirrorsColumns{kVersionColumn, kDeletedColumn, kRowIdColumn};

struct Substitution {
  std::string_view reserved;
  std::string source;  // `reserved`, or its column of originals
  std::string stored;
};

std::vector<Substitution> list_substitutions() {
  std::vector<Substitution> all;
  using Names = std::span<const std::string_view>;
  for (const Names names : {Names(kStoredVirtualColumns), Names(kComputedVirtualColumns), Names(kMirrorsColumns)}) {
    for (const std::string_view name : names) {
      const std::string stored = std::string("_sluice_source").append(name);
      all.push_back({name, std::string(name), stored});
      all.push_back({name, values::original_column(name), values::original_column(stored)});
    }
  }
  return all;
}

const Substitution* find_substitution(std::string_view name, std::string Substitution::* side) {
  if (!name.starts_with('_')) return nullptr;
  static const std::vector<Substitution> kAll = list_substitutions();
  const auto found = std::ranges::find(kAll, name, side);
  return found == kAll.end() ? nullptr : &*found;
}

}  // namespace

bool is_computed_column(std::string_view name) {
  return std::ranges::count(kComputedVirtualColumns, name) > 0;
}

bool is_servers_column(std::string_view name) {
  return name.starts_with('_') && (std::ranges::count(kStoredVirtualColumns, name) > 0 || is_computed_column(name));
}

bool is_reserved_column(std::string_view name) {
  return is_servers_column(name) || std::ranges::count(kMirrorsColumns, name) > 0;
}

std::string_view substitute_name(std::string_view source) {
  const Substitution* const found = find_substitution(source, &Substitution::source);
  return found == nullptr ? source : std::string_view(found->stored);
}

std::string_view source_name(std::string_view stored) {
  const Substitution* const found = find_substitution(stored, &Substitution::stored);
  return found == nullptr ? stored : std::string_view(found->source);
}

std::string with_source_names(std::string_view object) {
  JsonDocument document;
  std::vector<mirror::Field> fields;
  for (const JsonValue member : document.parse(object)) fields.push_back({.name = source_name(member.key()), .value = member});
  std::string renamed;
  mirror::append_json_object(fields, renamed);
  return renamed;
}

std::string_view StoredNames::of(std::string_view source) const {
  const Substitution* const found = find_substitution(source, &Substitution::source);
  return found != nullptr && needs_substitute_(found->reserved) ? std::string_view(found->stored) : source;
}

std::vector<mirror::Field> StoredNames::of(std::span<const mirror::Field> fields) const {
  std::vector<mirror::Field> renamed(fields.begin(), fields.end());
  for (mirror::Field& field : renamed) field.name = of(field.name);
  return renamed;
}

}  // namespace sluice::clickhouse_sink
