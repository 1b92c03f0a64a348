// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/stored_names.hpp"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

namespace sluice::sql {

std::string checksummed_name(std::string_view name) {
  constexpr std::size_t kKeptBytes = 54;
  std::string kept;
  for (std::size_t at = 0; at < name.size();) {
    const auto lead = static_cast<unsigned char>(name[at]);
    const std::size_t size = lead < 0xC0U ? 1 : lead < 0xE0U ? 2 : lead < 0xF0U ? 3 : 4;
    if (kept.size() + size > kKeptBytes) break;
    // MySQL's names have no characters beyond U+FFFF.
    kept += size == 4 ? "_" : name.substr(at, size);
    at += size;
  }
  return fmt::format("{}_{:08x}", kept, static_cast<std::uint32_t>(cdc::Fingerprint().add(name).value()));
}

const TableSchema* StoredNames::rename(mirror::RowChange& change, const TableSchema* described, Rule rule) {
  names_.clear();
  const auto replace = [&](std::string_view& name) {
    if (!rule.is_possible(name)) name = names_.emplace_back(rule.replacement(name));
  };
  replace(change.table);
  for (mirror::Field& field : change.values) replace(field.name);
  const auto is_kept = [&](const TableColumn& column) { return rule.is_possible(column.name); };
  if (described == nullptr || std::ranges::all_of(described->columns, is_kept)) return described;
  described_ = *described;
  for (TableColumn& column : described_.columns) {
    if (!is_kept(column)) column.name = rule.replacement(column.name);
  }
  return &described_;
}

const TableSchema* ReservedColumns::rename(mirror::RowChange& change, const TableSchema* described, const Test& is_reserved) {
  bool may_have_reserved = change.values.empty();
  for (auto* const fields : {&change.values, &change.match}) {
    for (mirror::Field& field : *fields) {
      if (!is_reserved(field.name)) continue;
      field.name = *names_.insert(unreserved_name(field.name)).first;
      may_have_reserved = true;
    }
  }
  if (!may_have_reserved) return described;
  if (!change.source_columns.empty()) change.source_columns = rename_source_columns(change, is_reserved);
  if (described == nullptr || std::ranges::none_of(described->columns, is_reserved, &TableColumn::name)) return described;
  described_ = *described;
  for (TableColumn& column : described_.columns) {
    if (is_reserved(column.name)) column.name = unreserved_name(column.name);
  }
  return &described_;
}

std::string_view ReservedColumns::rename_source_columns(const mirror::RowChange& change, const Test& is_reserved) {
  if (change.table == table_ && change.source_columns == source_columns_) return renamed_columns_;
  JsonDocument document;
  std::string members;
  bool is_renamed = false;
  for (const JsonValue column : document.parse(change.source_columns)) {
    const bool is_taken = is_reserved(column.key());
    is_renamed = is_renamed || is_taken;
    append_json_string(is_taken ? unreserved_name(column.key()) : std::string(column.key()), members += members.empty() ? '{' : ',');
    column.append_json(members += ':');
  }
  table_ = change.table;
  source_columns_ = change.source_columns;
  return renamed_columns_ = is_renamed ? members + '}' : source_columns_;
}

}  // namespace sluice::sql
