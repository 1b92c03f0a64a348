// SPDX-License-Identifier: Apache-2.0
#include "schema_plan.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "type_map.hpp"

namespace sluice::mysql_sink {

std::string key_list(const std::vector<sql::TrackedColumn>& columns) {
  std::string list;
  for (const sql::TrackedColumn& column : columns) {
    if (column.key) sql::append_item(list, quote_name(column.name));
  }
  return list;
}

std::string column_list(const std::vector<sql::TrackedColumn>& columns, std::string_view collation, bool narrow_rows) {
  const std::vector<std::string> types = map_types(columns, narrow_rows);
  std::string list;
  for (std::size_t i = 0; i < columns.size(); ++i)
    sql::append_item(list, quote_name(columns[i].name) + ' ' + define_type(types[i], columns[i].key, collation));
  return list;
}

std::string redefine_type(const Table& table, const Table::Definition& target, const ColumnAttributes::Change& change, bool key,
                          std::string_view collation) {
  const auto kept = ColumnAttributes::read(table.create_statement(), static_cast<std::size_t>(target.position), change);
  if (!target.collation.empty() && target.type.name != "json") collation = target.collation;
  const bool not_null = key || (!target.nullable && !change.leaves_key);
  return define_type(change.type.name, not_null, collation).insert(change.type.name.size(), kept.of_type) + kept.others;
}

std::string table_definition(std::string columns, std::string_view key) {
  if (!key.empty()) sql::append_item(columns, fmt::format("PRIMARY KEY ({})", key));
  return fmt::format("({}) ENGINE=InnoDB ROW_FORMAT=DYNAMIC", columns);
}

SchemaPlan::SchemaPlan(const Table& table, const Settings& settings, const sql::SchemaChange& change, const std::vector<Tracked>& before,
                       Options options)
    : table_(table), settings_(settings), change_(change), before_(before), options_(std::move(options)) {
  match_columns();
  drop_columns();
  const std::vector<std::string> types = map_types(change.after, options_.narrow_rows);
  for (std::size_t i = 0; i < types.size(); ++i) {
    if (const auto target = targets_.find(&change.after[i]); target != targets_.end()) {
      change_column(change.after[i], *target->second, types[i]);
    } else {
      add_column(change.after[i], types[i]);
    }
  }
  follow_key();
  if (refusal_.empty()) return;
  throw ConnectorError(std::string(refusal_loses_values_ ? sql::kValuesLost : "mysql.setup"), refusal_,
                       {.hint = fmt::format("Run ALTER TABLE {} {} on the target{}.", table.quoted(), clauses_,
                                            settings.create_tables ? "" : ", or set `create_tables = true`")});
}

const SchemaPlan::Tracked* SchemaPlan::previous(const Tracked& column) const {
  const auto found = std::ranges::find(before_, column.id, &Tracked::id);
  return found == before_.end() ? nullptr : &*found;
}

void SchemaPlan::add_clause(const std::string& clause, bool allowed, const std::string& reason) {
  sql::append_item(clauses_, clause);
  if (!allowed && refusal_.empty()) refusal_ = reason;
}

const SchemaPlan::Definition* SchemaPlan::locate(const Tracked& old, const Tracked& column) {
  const Definition* const by_old_name = table_.definition(old.name);
  const Definition* const by_new_name = table_.definition(column.name);
  if (by_old_name == by_new_name || by_new_name == nullptr) return by_old_name;
  const bool may_rename = settings_.create_tables && !change_.shared;
  if (change_.refills && !may_rename) return by_new_name;
  if (by_old_name != nullptr && by_old_name->position == old.number) return by_old_name;
  // Someone has renamed the column, or has replaced it. An added column is the last, and dropping others only lowers a position.
  if (by_old_name == nullptr ? old.number != 0 && by_new_name->position > old.number : by_new_name->position != old.number) {
    lost_ = fmt::format("column {} may not have the values of the former column {}", quote_name(column.name), quote_name(old.name));
  }
  doubts_.push_back({.column = by_new_name->column.quoted, .has_values = true});
  return by_new_name;
}

void SchemaPlan::match_columns() {
  std::set<std::string> names;
  for (const Tracked& column : change_.after) {
    if (!names.insert(lower_case(column.name)).second) {
      throw ConnectorError("mysql.setup",
                           fmt::format("two columns of the source are called {} if case is ignored", quote_name(column.name)),
                           {.hint = "Rename or exclude one of them at the source."});
    }
    const Tracked* const old = previous(column);
    const Definition* const target = old == nullptr ? nullptr : locate(*old, column);
    if (target == nullptr || !claimed_.insert(target).second) continue;
    targets_[&column] = target;
    if (old->number == 0) lost_ = fmt::format("column {} was added to the target without its values", target->column.quoted);
  }
}

void SchemaPlan::drop_columns() {
  for (const Tracked& old : before_) {
    const Definition* const target = table_.definition(old.name);
    if (!may_drop() || target == nullptr || claimed_.contains(target) || std::ranges::count(change_.after, old.id, &Tracked::id) > 0)
      continue;
    if (dropped_.insert(target).second) add_clause("DROP COLUMN " + target->column.quoted);
  }
}

void SchemaPlan::add_column(const Tracked& column, const std::string& type) {
  const Tracked* const old = previous(column);
  const std::string name = quote_name(column.name);
  const Definition* const present = table_.definition(column.name);
  if (present != nullptr && !dropped_.contains(present) && claimed_.insert(present).second) {
    targets_[&column] = present;
    if (!before_.empty() && !change_.shared && !present->column.generated) doubts_.push_back({.column = name, .has_values = false});
    return;
  }
  if (!settings_.create_tables && settings_.ignore_unknown_fields && !column.key) return;
  // The source reads a table again if a new column has values in existing rows.
  if (old != nullptr || before_.empty()) lost_ = fmt::format("column {} was added to the target without its values", name);
  refusal_loses_values_ = refusal_loses_values_ || old != nullptr;
  std::string definition = define_type(type, column.key, options_.collation);
  // The server may convert the default of another type, or copy the table for it.
  const ColumnType parsed = ColumnType::parse(type);
  const bool takes_default = parsed.integer_bits() != 0 || parsed.base == "decimal" || parsed.base == "varchar";
  if (options_.initial_values.contains(column.name) && takes_default && !column.key && !options_.invalid_defaults.contains(column.name)) {
    definition += " DEFAULT " + options_.initial_values.at(column.name);
    filled_.push_back(column.name);
  }
  add_clause(fmt::format("ADD COLUMN {} {}", name, definition), settings_.create_tables,
             fmt::format("table {} has no column {}", table_.quoted(), name));
}

// A type that the target's owner chose is kept. ValueFit rejects the values that it cannot store.
bool SchemaPlan::follows_type(const Tracked& column, const Definition& target, const std::string& type) const {
  const Tracked* const old = previous(column);
  if (!settings_.create_tables || change_.shared || target.column.generated) return false;
  const bool is_large = target.type.base.ends_with("text") || target.type.base.ends_with("blob") || target.type.name == "json";
  if (column.key && is_large && change_.refills) return true;
  if (old == nullptr) return false;
  const std::string old_type = map_types(before_).at(static_cast<std::size_t>(old - before_.data()));
  if (target.type.name != old_type) return false;
  if (change_.refills) return type != old_type || old->key != column.key;
  // No snapshot follows when a numeric loses its limits, and DECIMAL could round the numbers that were stored as text.
  const bool may_round = SourceType::of(*old).family == SourceType::Family::kNumeric && target.type.base != "decimal";
  return type != old_type && !may_round && old->key == column.key;
}

void SchemaPlan::change_column(const Tracked& column, const Definition& target, const std::string& type) {
  const std::string name = quote_name(column.name);
  const Definition* const occupant = table_.definition(column.name);
  const bool renames = occupant != &target;
  const bool may_rename = settings_.create_tables && !change_.shared;
  const std::string reason = fmt::format("the source renamed column {} to {}", target.column.quoted, name);
  if (renames && occupant != nullptr && !claimed_.contains(occupant) && dropped_.insert(occupant).second) {
    add_clause("DROP COLUMN " + name, /*allowed=*/false,
               fmt::format("{}, and table {} has another column of that name", reason, table_.quoted()));
  }
  if (!follows_type(column, target, type)) {
    if (renames) add_clause(fmt::format("RENAME COLUMN {} TO {}", target.column.quoted, name), may_rename, reason);
    return;
  }
  const ColumnAttributes::Change change{.name = name,
                                        .type = mysql::ColumnType::parse(type),
                                        .leaves_key = !column.key && previous(column)->key,
                                        .drops_default = options_.invalid_defaults.contains(column.name)};
  retypes_ = true;
  const std::string definition = redefine_type(table_, target, change, column.key, options_.collation);
  if (options_.discards_values && !column.key && !target.is_indexed) {
    add_clause(fmt::format("DROP COLUMN {}, ADD COLUMN {} {}", target.column.quoted, name, definition));
  } else {
    add_clause(fmt::format("CHANGE COLUMN {} {} {}", target.column.quoted, name, definition));
  }
}

void SchemaPlan::follow_key() {
  Table::Key key;
  Table::Key old_key;
  const auto column_of = [](const Definition* target) { return target == nullptr ? nullptr : &target->column; };
  const auto target_of = [&](const Tracked& column) { return targets_.contains(&column) ? targets_.at(&column) : nullptr; };
  for (const Tracked& column : change_.after) {
    if (column.key) key.insert(column_of(target_of(column)));
  }
  for (const Tracked& old : before_) {
    const auto now = std::ranges::find(change_.after, old.id, &Tracked::id);
    if (old.key) old_key.insert(column_of(now == change_.after.end() ? table_.definition(old.name) : target_of(*now)));
  }
  const auto& indexes = table_.unique_indexes();
  const auto primary = indexes.find("PRIMARY");
  const bool has_key = key.empty() || (!key.contains(nullptr) && table_.has_unique(key));
  const bool is_obsolete =
      primary != indexes.end() && (primary->second.contains(nullptr) ? !has_key : primary->second == old_key && key != old_key);
  const bool may_alter = settings_.create_tables && !change_.shared && (change_.refills || before_.empty());
  const std::string reason = key.empty() ? std::string("the source table no longer has a key")
                                         : fmt::format("the source's key is ({}), but table {} has no unique index on the whole of it",
                                                       key_list(change_.after), table_.quoted());
  // Accepting the new key before its snapshot would forget that the old index must go.
  const bool drops = is_obsolete && ((settings_.create_tables && !change_.shared) || !has_key);
  if (drops) add_clause("DROP PRIMARY KEY", may_alter, reason);
  if (has_key) return;
  const bool has_primary = primary != indexes.end() && !drops;
  add_clause(fmt::format("ADD {} ({})", has_primary ? "UNIQUE" : "PRIMARY KEY", key_list(change_.after)), may_alter, reason);
}

}  // namespace sluice::mysql_sink
