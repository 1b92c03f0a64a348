// SPDX-License-Identifier: Apache-2.0
#include "schema_plan.hpp"

#include <algorithm>
#include <functional>

#include <fmt/format.h>

#include <sluice/values/storage.hpp>

#include "connectors/lib/sql/key_order.hpp"
#include "connectors/lib/sql/reserved_names.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::mysql_sink {

bool is_document_id(const sql::TrackedColumn& column) {
  return column.name == sql::kDocumentIdColumn && SourceType::of(column).own_type == "bigint unsigned";
}

std::string key_list(const std::vector<sql::TrackedColumn>& columns) {
  std::string list;
  for (const sql::TrackedColumn& column : sql::ordered_key(columns)) sql::append_item(list, quote_name(column.name));
  return list;
}

std::string column_list(const std::vector<sql::TrackedColumn>& columns, std::string_view collation, TypeOptions options) {
  const std::vector<std::string> types = map_types(columns, options);
  std::string list;
  for (std::size_t i = 0; i < columns.size(); ++i)
    sql::append_item(list,
                     quote_name(columns[i].name) + ' ' + define_type(types[i], columns[i].key || is_document_id(columns[i]), collation));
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
  describe_source();
  describe_originals();
  const mirror::FoundTable found = describe_target();
  const bool owns = settings.create_tables && !change.shared;
  const mirror::ColumnPlan plan =
      mirror::plan(known_, wanted_, found,
                   {.may_add = settings.create_tables,
                    .skips_missing = settings.ignore_unknown_fields,
                    .ignores_case = true,
                    .follows = true,
                    .identity = mirror::ColumnIdentity::kPosition,
                    .may_drop = owns && settings.drop_columns,
                    .may_rename = owns,
                    .may_add_key = owns,
                    .refills = change.refills,
                    .retypes = [&](const Step& step, bool follows) { return owns && follows_type(step, follows); }});
  for (std::size_t i = 0; i < wanted_.size(); ++i) {
    const auto old = std::ranges::find(known_, wanted_[i].id, &mirror::PlanColumn::id);
    if (old != known_.end() && old->number == 0 && plan.holders[i] != nullptr)
      lost_ = fmt::format("column {} was added to the target without its values", quote_name(plan.holders[i]->name));
  }
  for (const Step& step : plan.steps) write_step(step, plan);
  if (refusal_.empty()) return;
  throw ConnectorError(std::string(refusal_loses_values_ ? sql::kValuesLost : "mysql.setup"), refusal_,
                       {.hint = fmt::format("Run ALTER TABLE {} {} on the target{}.", table.quoted(), clauses_,
                                            settings.create_tables ? "" : ", or set `create_tables = true`")});
}

void SchemaPlan::add_clause(const std::string& clause, bool allowed, const std::string& reason) {
  sql::append_item(clauses_, clause);
  if (!allowed && refusal_.empty()) refusal_ = reason;
}

void SchemaPlan::describe_source() {
  const auto describe = [](const std::vector<Tracked>& columns, TypeOptions options) {
    std::vector<mirror::PlanColumn> described;
    for (std::string& type : map_types(columns, options)) {
      const Tracked& c = columns[described.size()];
      described.push_back(
          {.name = c.name, .type = SourceType::of(c).type, .key = c.key, .id = c.id, .number = c.number, .native = std::move(type)});
    }
    return described;
  };
  TypeOptions usual = options_.types;
  usual.narrow_rows = false;
  known_ = describe(before_, usual);
  wanted_ = describe(change_.after, options_.types);
  // A column that was created as text without `native_types` stays so until the source changes its type or the key.
  const std::vector<std::string> plain_types = map_types(before_, {});
  const std::vector<std::string> plain_after = map_types(change_.after, {});
  for (std::size_t i = 0; i < known_.size(); ++i) {
    const Definition* const target = table_.definition(known_[i].name);
    const auto now = std::ranges::find(wanted_, known_[i].id, &mirror::PlanColumn::id);
    if (target == nullptr || target->type.name != plain_types[i] || now == wanted_.end()) continue;
    const bool changes_key =
        now->key != known_[i].key || (now->key && plain_after[static_cast<std::size_t>(now - wanted_.begin())] != plain_types[i]);
    if (now->type != known_[i].type || (changes_key && change_.refills)) known_[i].native = plain_types[i];
  }
  std::set<std::string> names;
  for (const Tracked& column : change_.after) {
    if (names.insert(lower_case(column.name)).second) continue;
    throw ConnectorError("mysql.setup", fmt::format("two columns of the source are called {} if case is ignored", quote_name(column.name)),
                         {.hint = "Rename or exclude one of them at the source."});
  }
}

// A column of originals is renamed and dropped with its column. It gets the negative of that column's id.
void SchemaPlan::describe_originals() {
  for (const Tracked& old : before_) {
    const std::string name = values::original_column(old.name);
    const Definition* const originals = table_.definition(name);
    if (originals == nullptr ||
        std::ranges::count(before_, name, &Tracked::name) + std::ranges::count(change_.after, name, &Tracked::name) > 0)
      continue;
    known_.push_back({.name = name, .id = -old.id, .number = originals->position});
    const auto now = std::ranges::find(change_.after, old.id, &Tracked::id);
    if (now != change_.after.end()) wanted_.push_back({.name = values::original_column(now->name), .id = -old.id});
  }
}

mirror::FoundTable SchemaPlan::describe_target() const {
  mirror::FoundTable found;
  for (const auto& [name, at] : table_.definitions())
    found.columns.push_back({.name = at.column.name, .is_fixed = at.column.generated, .number = at.position, .native = at.type.name});
  for (const auto& [name, parts] : table_.unique_indexes()) {
    found.keys.push_back({.is_primary = name == "PRIMARY", .is_partial = parts.contains(nullptr)});
    for (const Column* const part : parts) {
      if (part != nullptr) found.keys.back().columns.insert(part->name);
    }
  }
  return found;
}

void SchemaPlan::write_step(const Step& step, const mirror::ColumnPlan& plan) {
  using enum Step::Kind;
  const auto renamed = [&] { return fmt::format("the source renamed column {} to {}", quote_name(step.old_name), quote_name(step.name)); };
  const auto retypes_it = [&](const Step& other) { return other.kind == kRetype && other.wanted == step.wanted; };
  switch (step.kind) {
    case kDrop:
      // The server gives the index of a dropped column to the column that takes its name in the same statement.
      retypes_ = retypes_ || sql::find_ignoring_case(wanted_, step.name, std::mem_fn(&mirror::PlanColumn::name)) != nullptr;
      return add_clause("DROP COLUMN " + quote_name(step.name), !step.is_refused,
                        fmt::format("{}, and table {} has another column of that name", renamed(), table_.quoted()));
    case kRename:
      if (std::ranges::any_of(plan.steps, retypes_it)) return;
      return add_clause(fmt::format("RENAME COLUMN {} TO {}", quote_name(step.old_name), quote_name(step.name)), !step.is_refused,
                        renamed());
    case kAdopt:
      return note_adoption(step);
    case kAdd:
      return add_column(step);
    case kRetype:
      return change_column(step);
    case kDropKey:
    case kAddKey:
    case kAddUnique:
      return change_key(step);
    default:
      return;
  }
}

void SchemaPlan::note_adoption(const Step& step) {
  const bool was_renamed = !step.old_name.empty();
  if (step.loses_values)
    lost_ = fmt::format("column {} may not have the values of the former column {}", quote_name(step.name), quote_name(step.old_name));
  if (was_renamed || (!before_.empty() && !change_.shared && !step.found->is_fixed && !step.name.starts_with(values::kOriginalPrefix)))
    doubts_.push_back({.column = quote_name(step.name), .has_values = was_renamed});
}

void SchemaPlan::add_column(const Step& step) {
  const mirror::PlanColumn& column = *step.wanted;
  const std::string& type = column.native;
  const std::string name = quote_name(column.name);
  if (step.loses_values) lost_ = fmt::format("column {} was added to the target without its values", name);
  refusal_loses_values_ = refusal_loses_values_ || step.before != nullptr;
  std::string definition = define_type(type, column.key || column.name == sql::kDocumentIdColumn, options_.collation);
  // The server may convert the default of another type, or copy the table for it.
  const ColumnType parsed = ColumnType::parse(type);
  const bool takes_default = parsed.integer_bits() != 0 || parsed.base == "decimal" || parsed.base == "varchar";
  if (options_.initial_values.contains(column.name) && takes_default && !column.key && !options_.invalid_defaults.contains(column.name)) {
    definition += " DEFAULT " + options_.initial_values.at(column.name);
    filled_.push_back(column.name);
  }
  add_clause(fmt::format("ADD COLUMN {} {}", name, definition), !step.is_refused,
             fmt::format("table {} has no column {}", table_.quoted(), name));
}

// A type that the target's owner chose is kept. ValueFit rejects the values that it cannot store.
bool SchemaPlan::follows_type(const Step& step, bool follows) const {
  if (step.before == nullptr) return false;
  const ColumnType& target = table_.definition(step.found->name)->type;
  const bool is_large = target.base.ends_with("text") || target.base.ends_with("blob") || target.name == "json";
  const bool changes_key = step.before->key != step.wanted->key;
  if (change_.refills) return follows || (step.wanted->key && is_large) || (changes_key && target.name == step.before->native);
  // No snapshot follows when a numeric loses its limits, and DECIMAL could round the numbers that were stored as text.
  const bool may_round = step.before->type.kind == TypeKind::kDecimal && target.base != "decimal";
  return follows && !may_round && !changes_key;
}

void SchemaPlan::change_column(const Step& step) {
  const mirror::PlanColumn& column = *step.wanted;
  const Definition& target = *table_.definition(step.found->name);
  const std::string name = quote_name(column.name);
  const ColumnAttributes::Change change{.name = name,
                                        .type = mysql::ColumnType::parse(column.native),
                                        .leaves_key = !column.key && step.before->key,
                                        .drops_default = options_.invalid_defaults.contains(column.name)};
  retypes_ = true;
  const std::string definition = redefine_type(table_, target, change, column.key, options_.collation);
  if (options_.discards_values && !column.key && !target.is_indexed) {
    add_clause(fmt::format("DROP COLUMN {}, ADD COLUMN {} {}", target.column.quoted, name, definition));
  } else {
    add_clause(fmt::format("CHANGE COLUMN {} {} {}", target.column.quoted, name, definition));
  }
}

void SchemaPlan::change_key(const Step& step) {
  const std::string key = key_list(change_.after);
  const std::string reason =
      key.empty() ? std::string("the source table no longer has a key")
                  : fmt::format("the source's key is ({}), but table {} has no unique index on the whole of it", key, table_.quoted());
  const std::string added = fmt::format("ADD {} ({})", step.kind == Step::Kind::kAddKey ? "PRIMARY KEY" : "UNIQUE", key);
  add_clause(step.kind == Step::Kind::kDropKey ? "DROP PRIMARY KEY" : added, !step.is_refused, reason);
}

}  // namespace sluice::mysql_sink
