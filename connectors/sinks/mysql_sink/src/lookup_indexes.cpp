// SPDX-License-Identifier: Apache-2.0
#include "lookup_indexes.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "connectors/lib/sql/text.hpp"
#include "table_state.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr std::string_view kLookupPrefix = "sluice_index_";
// InnoDB allows 16 parts and 3072 bytes, at four bytes for a character.
constexpr std::size_t kIndexPartsMax = 16;
constexpr std::int64_t kPrefixCharacters = 46;

// Empty if the column's type cannot be indexed.
std::string index_part(const Table::Definition& column) {
  const ColumnType& type = column.type;
  if (type.base == "json" || type.base == "vector" || mysql::is_geometry(type.base) || column.column.generated) return "";
  const bool is_string = type.base.ends_with("char") || type.base.ends_with("binary");
  const bool is_long = type.base.ends_with("text") || type.base.ends_with("blob") || (is_string && type.length > kPrefixCharacters);
  return is_long ? fmt::format("{}({})", column.column.quoted, kPrefixCharacters) : column.column.quoted;
}

}  // namespace

bool is_lookup_index(std::string_view name) {
  return name.starts_with(kLookupPrefix);
}

void LookupIndexes::require(const std::string& table, std::vector<std::string> columns) {
  if (columns.empty() || !known_[table].insert(columns).second) return;
  if (ddl_.is_first_use(table)) return create(table, columns);
  pending_.emplace_back(table, std::move(columns));
}

void LookupIndexes::create_pending() {
  for (const auto& [table, columns] : std::exchange(pending_, {})) {
    ddl_.end_transaction();
    create(table, columns);
  }
}

// An index of the owner will do if it starts with all the columns, or is unique and has only such columns.
bool LookupIndexes::exists(const std::string& table, const std::vector<std::string>& columns, const std::string& name) {
  struct Index {
    std::size_t leading = 0;
    bool has_others = false;
    bool is_unique = false;
  };
  std::map<std::string, Index> indexes;
  for (const auto& part : sql_.query(fmt::format("SELECT index_name, column_name, non_unique FROM information_schema.statistics WHERE "
                                                 "table_schema = DATABASE() AND table_name = {} ORDER BY seq_in_index",
                                                 sql_.literal(table)))) {
    Index& index = indexes[part.at(0)];
    const auto is_it = [&](const std::string& column) { return sql::same_ignoring_case(column, part.at(1)); };
    index.has_others = index.has_others || std::ranges::none_of(columns, is_it);
    index.leading += index.has_others ? 0 : 1;
    index.is_unique = part.at(2) == "0";
  }
  return std::ranges::any_of(indexes, [&](const auto& entry) {
    return entry.first == name || entry.second.leading == columns.size() || (entry.second.is_unique && !entry.second.has_others);
  });
}

// The mirror is right without the index, so a failure is only logged.
void LookupIndexes::create(const std::string& table, const std::vector<std::string>& columns) {
  cdc::Fingerprint checksum;
  for (const std::string& column : columns) checksum.add(column);
  const std::string name = fmt::format("{}{:08x}", kLookupPrefix, static_cast<std::uint32_t>(checksum.value()));
  const auto state = exists(table, columns, name) ? std::nullopt : TableState::read(sql_, table);
  if (!state) return;
  try {
    const Table target(ddl_.catalog(), table);
    std::vector<std::string> parts;
    for (const std::string& column : columns) {
      const Table::Definition* const definition = target.definition(column);
      if (std::string part = definition == nullptr ? "" : index_part(*definition); !part.empty()) parts.push_back(std::move(part));
    }
    if (parts.empty()) return;
    parts.resize(std::min(parts.size(), kIndexPartsMax));
    // The note tells the next transaction that the table was altered, and not created again.
    const DdlNote note = state->note.from.empty() ? DdlNote{.from = "-", .to = "-"} : state->note;
    ddl_.acquire(table);
    ddl_.query(fmt::format("ALTER TABLE {} ADD INDEX {} ({}), COMMENT={}", target.quoted(), name, fmt::join(parts, ", "),
                           sql_.literal(state->comment + note.encode())));
  } catch (const ConnectorError& error) {
    context_.log(LogLevel::kWarn, fmt::format("cannot index table {}, so some changes scan it: {}", quote_name(table), error.what()));
  }
}

}  // namespace sluice::mysql_sink
