// SPDX-License-Identifier: Apache-2.0
// The part of Planner that plans indexes, checks and foreign keys.
#include <algorithm>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include "connectors/lib/cutover/planner.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::cutover {
namespace {

constexpr const char* kOnlyAtTarget = "The target keeps a constraint that the source lacks";

bool is_sinks_own(const Index& index) {
  return !index.primary && index.name.starts_with("sluice_index_");
}

// Replaces each name by that of the table's column.
bool find_columns(std::vector<std::string>& names, const Table& table) {
  for (std::string& name : names) {
    const Column* const column = table.column(name);
    if (column == nullptr) return false;
    name = column->name;
  }
  return true;
}

std::string action_clause(std::string_view event, const std::string& action) {
  static const std::set<std::string_view> kActions = {"NO ACTION", "RESTRICT", "CASCADE", "SET NULL", "SET DEFAULT"};
  if (!kActions.contains(action)) compare::reject_request(fmt::format("`{}` is not an action of a foreign key", action));
  return action == "NO ACTION" ? "" : fmt::format(" ON {} {}", event, action);
}

}  // namespace

std::string_view deferral(const Named& constraint) {
  return constraint.deferred ? " DEFERRABLE INITIALLY DEFERRED" : constraint.deferrable ? " DEFERRABLE" : "";
}

std::string describe(const Index& index) {
  std::string parts;
  for (const IndexPart& part : index.parts) sql::append_item(parts, part.column + part.expression);
  return fmt::format("{}index {} ({}){}", index.unique ? "unique " : "", index.name, parts,
                     index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

bool Planner::translate(Index& index, const Table& from) const {
  const Translator translator(from, work_.target);
  const auto replace = [&](std::string& expression) {
    if (expression.empty()) return true;
    expression = translator.sql(expression).value_or("");
    return !expression.empty();
  };
  for (IndexPart& part : index.parts) {
    const Column* const column = work_.target.column(part.column);
    if (!replace(part.expression) || (column == nullptr) == part.expression.empty()) return false;
    part.column = column == nullptr ? "" : column->name;
  }
  return !index.parts.empty() && replace(index.predicate) && find_columns(index.included, work_.target);
}

// A server rewrites an expression, so an index with one is also recognised by its name.
bool Planner::serves(Index existing, const Index& wanted) const {
  if (existing.unique != wanted.unique || is_sinks_own(existing)) return false;
  const auto has_expression = [](const Index& index) {
    return !index.predicate.empty() || std::ranges::any_of(index.parts, [](const IndexPart& part) { return !part.expression.empty(); });
  };
  if (has_expression(existing) && has_expression(wanted) && has_name_of(existing, wanted)) return true;
  return translate(existing, work_.target) && existing.parts == wanted.parts && existing.predicate == wanted.predicate &&
         (existing.method == wanted.method || wanted.unique);
}

void Planner::plan_indexes() {
  std::vector<Index> unmatched = work_.target.indexes;
  for (const Index& original : source().indexes) {
    // A sink applies one row at a time, and may commit between the rows that a deferrable constraint checks together.
    if (is_sinks_own(original) || (live_ && original.deferrable)) continue;
    Index index = original;
    const std::string refusal = translate(index, source()) ? adapt(index) : kNoTranslation;
    const auto found = std::ranges::find_if(unmatched, [&](const Index& existing) {
      return refusal.empty() ? serves(existing, index) : existing.unique == original.unique && has_name_of(existing, original);
    });
    if (found != unmatched.end()) {
      if (refusal.empty()) complete_index(*found, index);
      unmatched.erase(found);
    } else if (!refusal.empty()) {
      note(refusal, describe(original));
    } else {
      find_unindexable_rows(index);
      index.primary ? plan_primary_key(index) : plan_index(index);
    }
  }
  if (live_) return plan_foreign_key_indexes();
  for (const Index& index : unmatched) {
    if (index.unique && !index.primary) note(kOnlyAtTarget, describe(index));
    if (is_sinks_own(index)) add(drop_index(index));
  }
}

void Planner::plan_index(Index index) {
  index.name = choose_name(index, NameSpace::kIndex);
  add(create_index(index));
  work_.target.indexes.push_back(std::move(index));
}

// A sink lists the columns of a key in the table's order. A key in any other order is the choice of the target's owner.
void Planner::plan_primary_key(const Index& wanted) {
  const Names columns = wanted.whole_columns();
  std::vector<Index>& indexes = work_.target.indexes;
  const auto existing = std::ranges::find_if(indexes, &Index::primary);
  if (existing == indexes.end() && !columns.empty()) {
    indexes.push_back(wanted);
    return alter(fmt::format("ADD PRIMARY KEY ({})", name_list(columns)));
  }
  const Names present = existing == indexes.end() ? Names() : existing->whole_columns();
  if (columns.empty() || !std::ranges::is_permutation(present, columns)) {
    Index unique = wanted;
    unique.primary = false;
    return plan_index(std::move(unique));
  }
  if (present != columns && std::ranges::is_sorted(present, {}, [&](const std::string& column) { return work_.target.column(column); })) {
    alter(fmt::format("{}, ADD PRIMARY KEY ({})", drop_primary_key(*existing), name_list(columns)));
    existing->parts = wanted.parts;
  }
}

// MySQL would otherwise build these indexes with the foreign keys, during the downtime.
void Planner::plan_foreign_key_indexes() {
  if (dialect_ != Dialect::kMysql) return;
  for (ForeignKey key : source().foreign_keys) {
    if (!find_columns(key.columns, work_.target)) continue;
    Index index;
    index.name = key.name;
    for (const std::string& column : key.columns) index.parts.push_back({.column = column});
    const auto covers = [&](const Index& other) {
      const Names columns = other.whole_columns();
      return !is_sinks_own(other) && std::ranges::mismatch(key.columns, columns).in1 == key.columns.end();
    };
    if (std::ranges::none_of(work_.target.indexes, covers) && adapt(index).empty() && !index.whole_columns().empty()) plan_index(index);
  }
}

// The source may have changed or dropped a check since an earlier plan added it. MySQL's sink adds checks of its own.
void Planner::plan_checks() {
  for (const Check& check : source().checks) plan_source_check(check);
  for (const auto& [column, check] : work_.type_checks) plan_type_check(column, check);
  for (const Check& existing : work_.target.checks) {
    if (dialect_ == Dialect::kPostgres && !work_.matched_checks.contains(existing.name)) note(kOnlyAtTarget, "check " + existing.name);
  }
}

void Planner::plan_source_check(const Check& check) {
  const std::optional<Expression> expression = Expression::parse(check.expression, source().dialect);
  // This check is MariaDB's JSON type.
  if (expression && expression->text == "json_valid" && expression->operands.size() == 1) {
    const Column* const column = work_.target.column(expression->operands[0].text);
    if (column != nullptr && column->type.starts_with("json")) return;
  }
  const auto existing = std::ranges::find_if(work_.target.checks, [&](const Check& other) { return has_name_of(other, check); });
  const bool exists = existing != work_.target.checks.end();
  if (exists) work_.matched_checks.insert(existing->name);
  const std::string label = fmt::format("{} CHECK ({})", check.name, check.expression);
  const auto condition = expression ? Translator(source(), work_.target).sql(*expression) : std::nullopt;
  if (const std::string refusal = condition ? refusal_of(check, *expression, *condition) : kNoTranslation; !refusal.empty()) {
    if (!exists) note(refusal, label);
    return;
  }
  if (exists && differs(*existing, *condition)) return note("The target keeps another check of this name", label);
  Names columns;
  for (const Column& column : source().columns) {
    if (expression->uses_column(column.name)) columns.push_back(column.name);
  }
  plan_check(check, *condition, columns);
}

// The source may have changed the labels since an earlier plan added their check.
void Planner::plan_type_check(const Column& column, const Check& check) {
  const auto outdated = std::ranges::find_if(
      work_.target.checks, [&](const Check& other) { return has_name_of(other, check) && differs(other, check.expression); });
  if (outdated == work_.target.checks.end()) return plan_check(check, check.expression, {column.name});
  work_.matched_checks.insert(outdated->name);
  const std::string constraint = name(outdated->name);
  find_rows("check " + outdated->name, "Correct these rows at the source.", fmt::format("NOT ({})", check.expression), {column.name});
  add({.steps = {alteration(fmt::format("DROP CONSTRAINT {0}, ADD CONSTRAINT {0} CHECK ({1}) NOT VALID", constraint, check.expression)),
                 alteration("VALIDATE CONSTRAINT " + constraint)}});
}

void Planner::plan_check(const Check& check, const std::string& condition, const Names& columns) {
  const auto existing = std::ranges::find_if(work_.target.checks, [&](const Check& other) {
    return has_name_of(other, check) || Translator(work_.target, work_.target).sql(other.expression) == condition;
  });
  const bool exists = existing != work_.target.checks.end();
  if (exists) work_.matched_checks.insert(existing->name);
  if (exists && (existing->validated || !check.validated)) return;
  const std::string chosen = exists ? existing->name : choose_name(check, NameSpace::kCheck);
  if (check.validated) find_rows("check " + chosen, "Correct these rows at the source.", fmt::format("NOT ({})", condition), columns);
  const std::string added = alteration(fmt::format("ADD CONSTRAINT {} CHECK ({})", name(chosen), condition));
  const std::string validation = alteration("VALIDATE CONSTRAINT " + name(chosen));
  if (exists) return add(validation);
  if (!check.validated) return add(added + " NOT VALID");
  if (!live_ || dialect_ == Dialect::kMysql) return add(added);
  // A validation does not block the sink. After a failed one, the check would reject the sink's changes to the offending rows.
  add({.steps = {added + " NOT VALID", validation}, .undo = alteration("DROP CONSTRAINT IF EXISTS " + name(chosen))});
}

bool Planner::translate(ForeignKey& key) {
  const std::pair source_name(key.parent_schema, key.parent);
  auto known = parents_.find(source_name);
  if (known == parents_.end()) {
    TableName found = sink_.target_of(key.parent_schema, key.parent);
    Table table = read(found, false);
    known = parents_.try_emplace(source_name, std::move(found), std::move(table)).first;
  }
  const auto& [parent_name, parent] = known->second;
  key.parent_schema = parent_name.schema;
  key.parent = parent_name.name;
  return find_columns(key.columns, work_.target) && find_columns(key.parent_columns, parent);
}

const ForeignKey* Planner::find_foreign_key(const ForeignKey& translated) const {
  const auto found = std::ranges::find_if(work_.target.foreign_keys, [&](const ForeignKey& other) {
    return other.columns == translated.columns && other.parent_schema == translated.parent_schema && other.parent == translated.parent &&
           other.parent_columns == translated.parent_columns;
  });
  return found == work_.target.foreign_keys.end() ? nullptr : &*found;
}

void Planner::plan_foreign_key(ForeignKey key) {
  const std::string label = fmt::format("foreign key {} to {}", key.name, key.parent);
  if (!translate(key)) return note(kNoColumn, label);
  if (const ForeignKey* const existing = find_foreign_key(key)) {
    const auto differ = [](const std::string& a, const std::string& b) {
      return (a == "RESTRICT" ? "NO ACTION" : a) != (b == "RESTRICT" ? "NO ACTION" : b);
    };
    if (differ(existing->on_delete, key.on_delete) || differ(existing->on_update, key.on_update)) {
      note("The target has the foreign key with other actions", label);
    }
    if (!existing->validated) find_orphans(key);
    return;
  }
  if (const std::string refusal = adapt(key); !refusal.empty()) return note(refusal, label);
  find_orphans(key);
  const std::string added = alteration(fmt::format(
      "ADD CONSTRAINT {} FOREIGN KEY ({}) REFERENCES {} ({}){}{}{}{}", name(choose_name(key, NameSpace::kForeignKey)),
      name_list(key.columns), name(TableName{key.parent_schema, key.parent}), name_list(key.parent_columns),
      key.match_full ? " MATCH FULL" : "", action_clause("UPDATE", key.on_update), action_clause("DELETE", key.on_delete), deferral(key)));
  add(defers_validation_ || !key.validated ? without_validation(added) : Statement{.steps = {added}});
  work_.target.foreign_keys.push_back(std::move(key));
}

// MySQL does not record whether it has checked a key's rows, and has no statement that checks them.
void Planner::plan_validation(ForeignKey key) {
  const ForeignKey* const existing = key.validated && translate(key) ? find_foreign_key(key) : nullptr;
  if (existing == nullptr) return;
  if (dialect_ == Dialect::kMysql) {
    add({.steps = {orphans_query(key)}, .rows_problem = fmt::format("table {} lacks rows for foreign key {}", key.parent, existing->name)});
  } else if (!existing->validated) {
    alter("VALIDATE CONSTRAINT " + name(existing->name));
  }
}

}  // namespace sluice::cutover
