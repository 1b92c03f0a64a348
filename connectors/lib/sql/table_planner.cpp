// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/table_planner.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <sluice/values/numbers.hpp>
#include <sluice/values/spelling.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sql/value_check.hpp"

namespace sluice::sql {
namespace {

Type text_type() {
  return {.kind = TypeKind::kString};
}

bool is_moment_kind(TypeKind kind) {
  return values::is_time_kind(kind) && kind != TypeKind::kTime;
}

bool lists_field(const std::vector<Field>& fields, std::string_view name) {
  return std::ranges::count(fields, name, &Field::name) > 0;
}

// Whether the server would accept the value for a column of another kind, as it makes 7 of "007". It rejects the remaining values.
bool would_be_converted(TypeKind column, JsonValue value) {
  if (value.kind() != JsonKind::kString && (value.kind() != JsonKind::kNumber || column != TypeKind::kBool)) return false;
  constexpr std::string_view kSpace = " \t\n\r\f\v";
  const std::string_view text = value.text();
  const std::size_t first = text.find_first_not_of(kSpace);
  if (first == std::string_view::npos || (column != TypeKind::kBool && column != TypeKind::kDecimal)) return false;
  const std::string word = lower_case(text.substr(first, text.find_last_not_of(kSpace) + 1 - first));
  if (column == TypeKind::kBool) {
    constexpr auto kWords = std::to_array<std::string_view>({"true", "false", "yes", "no", "on", "off", "1", "0"});
    return text != "true" && text != "false" &&
           std::ranges::any_of(kWords, [&](std::string_view whole) { return whole.starts_with(word); });
  }
  return values::split_number(std::string_view(word).substr(word.starts_with('+') ? 1 : 0), values::NumberSyntax::kSql) &&
         (!values::split_number(text, values::NumberSyntax::kJson) || has_character(word, 'e'));
}

// The kind of column for a number whose precision nothing declares.
TypeKind kind_of_open_number(const values::Number& number, const PlanRules& rules) {
  if (rules.open_digits == 0 || (number.scale() <= rules.open_scale && number.whole_digits() <= rules.open_digits - rules.open_scale))
    return TypeKind::kDecimal;
  return rules.native_types ? TypeKind::kDouble : TypeKind::kString;
}

}  // namespace

Type TablePlanner::guess(JsonValue value) const {
  if (!rules_.guesses || !value.exists()) return {};
  Type type = values::infer_type(value, rules_.inference);
  type.is_guess = false;  // the column's comment already allows widening
  if (type.kind != TypeKind::kDecimal || rules_.open_digits == 0) return type;
  const TypeKind kind = kind_of_open_number(values::split_number(value.text()).value_or(values::Number()), rules_);
  return kind == type.kind ? type : Type{.kind = kind};
}

PlannedColumn TablePlanner::new_column(const Field& field, bool is_key, const rows::Description& row) const {
  PlannedColumn column{.wanted = {.name = std::string(field.name), .key = is_key}};
  Type& type = column.wanted.type;
  if (const rows::Column* const exact = row.find_exact(field.name)) {
    type = exact->type;
    return column;
  }
  const Type* const given = row.declared_type(field.name);
  type = given != nullptr ? *given : guess(field.value);
  const std::string_view text = field.value.text();
  // Such a column keeps no originals, so it must hold at least the first value.
  const bool is_cut = given != nullptr ? type.kind == TypeKind::kDate && has_character(text, ':')
                                       : is_moment_kind(type.kind) && values::kind_of_time(text) == TypeKind::kString;
  if (is_cut && (is_key || !rules_.native_types)) type = text_type();
  return column;
}

std::vector<std::string> TablePlanner::new_key(const RowChange& change, const rows::Description& row) const {
  if (!rules_.key.empty() || !rules_.derives_key) return rules_.key;
  if (!row.key.empty() && rules_.native_types) return row.key;
  std::vector<std::string> key;
  // Without native types, the key has the order of the columns.
  for (const rows::Column& column : row.columns) {
    if (column.is_key) key.push_back(column.name);
  }
  if (!key.empty()) return key;
  if (rules_.copies_source_table && row.native_types == rows::NativeTypes::kTable) {
    row.check_native_types();
    return row.native_key;
  }
  if (!row.is_declared && !change.match_whole_row) {
    for (const Field& field : change.match) key.emplace_back(field.name);
  }
  return key;
}

TablePlan TablePlanner::plan_table(const RowChange& change, const rows::Description& row) const {
  row.check_native_types();
  TablePlan plan{.creates = true, .key = new_key(change, row)};
  const auto spelling = [&](std::string_view name) { return rules_.ignores_case ? lower_case(name) : std::string(name); };
  std::set<std::string> key;
  for (const std::string& name : plan.key) key.insert(spelling(name));
  std::vector<Field> fields;
  if (rules_.copies_source_table && !row.is_declared && row.native_types == rows::NativeTypes::kTable) {
    for (const rows::Column& column : row.columns) fields.push_back({.name = column.name});
  } else {
    // The columns of a Debezium event are those from before the transforms, so they give only the types.
    for (const Field& field : change.match) {
      if (!lists_field(change.values, field.name) && (change.values.empty() || !change.match_whole_row)) fields.push_back(field);
    }
    fields.insert(fields.end(), change.values.begin(), change.values.end());
  }
  for (const std::string& name : plan.key) {
    if (std::ranges::none_of(fields, [&](const Field& field) { return spelling(field.name) == spelling(name); }))
      fields.insert(fields.begin(), {.name = name});
  }
  for (const Field& field : fields) plan.columns.push_back(new_column(field, key.contains(spelling(field.name)), row));
  return plan;
}

std::optional<Type> TablePlanner::type_for_misfit(const Column& column, JsonValue value) const {
  const TypeKind present = column.chosen ? column.chosen->kind : TypeKind::kUnknown;
  const bool is_widest = present == TypeKind::kTimestampTz ||
                         (present == TypeKind::kDecimal && column.storage.kind == present && column.storage.precision == 0);
  if (is_widest) return std::nullopt;
  if (is_moment_kind(present)) {
    if (!rules_.inference.finds_times || value.kind() != JsonKind::kString) return std::nullopt;
    Type type = values::infer_type(value, rules_.inference);
    return is_moment_kind(type.kind) && type.kind > present ? std::optional(std::move(type)) : std::nullopt;
  }
  if ((!values::is_integer_kind(present) && present != TypeKind::kDecimal) || value.as_int64()) return std::nullopt;
  const auto number = values::split_number(value.text(), values::NumberSyntax::kSql);
  if (!number || check_fit(value.text(), column, /*has_database_text=*/false) == values::Fit::kExact) return std::nullopt;
  return Type{.kind = kind_of_open_number(*number, rules_)};
}

std::optional<Type> TablePlanner::needed_type(const Column& column, const Type* declared, JsonValue value) const {
  const Type& present = *column.chosen;  // NOLINT(bugprone-unchecked-optional-access): the caller checks it
  if (declared != nullptr) {
    if (*declared != present && values::common_type(present, *declared) != present) return *declared;
    const bool is_exact = !declared->is_guess && declared->precision != values::kOpenPrecision;
    if (!rules_.follows_values || (rules_.native_types && is_exact)) return std::nullopt;
  } else if (!rules_.follows_values) {
    return !rules_.native_types && would_be_converted(present.kind, value) ? std::optional(text_type()) : std::nullopt;
  } else if (present.kind < TypeKind::kUuid && (value.kind() != JsonKind::kNumber || present.kind == TypeKind::kBool)) {
    Type type = guess(value);
    if (value.is_null() || type.kind == present.kind) return std::nullopt;
    // The column stays numeric, so it should hold a quoted number too.
    if (!rules_.native_types || !rules_.inference.finds_times || !values::is_number_kind(present.kind)) return type;
    if (column.is_key && values::loses_text(value, present.kind)) return type;
  }
  std::optional<Type> wider = declared == nullptr || !is_moment_kind(present.kind) ? type_for_misfit(column, value) : std::nullopt;
  if (!wider && present.kind == TypeKind::kDate && has_character(value.text(), ':')) wider = text_type();
  return wider;
}

std::optional<Type> TablePlanner::widened(const Column& column, const Type& needed, const rows::Description& row, bool is_declared) const {
  const Type& present = *column.chosen;  // NOLINT(bugprone-unchecked-optional-access): the caller checks it
  std::optional<Type> type = values::common_type(present, needed);
  // A date is a midnight, and a time without a zone is in UTC.
  if (!type && rules_.native_types && !column.is_key && is_moment_kind(present.kind) && is_moment_kind(needed.kind))
    type = Type{.kind = std::max(present.kind, needed.kind), .scale = std::max(present.scale, needed.scale)};
  // A file's description comes from its values, but a database declares its types. A key has no other way to keep the row.
  // The server's text for stored bytes is not base64, so later records would miss their rows.
  const Type& item = present.kind == TypeKind::kList ? present.children.at(0) : present;
  const bool key_needs_text = column.is_key && item.kind != TypeKind::kBinary;
  if (!type &&
      (!rules_.native_types || (is_declared && row.is_from_database) || (key_needs_text && (is_declared || rules_.inference.finds_times))))
    type = text_type();
  return type == present ? std::nullopt : type;
}

TablePlan TablePlanner::plan(const RowChange& change, const rows::Description& row, const PlannedTable* table, bool may_widen) const {
  if (table == nullptr) return plan_table(change, row);
  TablePlan plan;
  // Before edition 3, PostgreSQL follows only the types that a source declares, and not those of a decoder.
  may_widen = may_widen && (rules_.follows_values || !row.is_declared || row.is_declared_by_source);
  std::set<std::string> planned;
  const auto is_first = [&](std::string_view name) { return planned.emplace(rules_.ignores_case ? lower_case(name) : name).second; };
  for (const std::vector<Field>* const fields : {&change.values, &change.match}) {
    const bool is_key = fields == &change.match && !change.match_whole_row;
    for (std::size_t i = 0; i < fields->size(); ++i) {
      const Field& field = (*fields)[i];
      const Column* const column = table->column(field.name);
      if (column == nullptr) {
        if (!rules_.may_add || (rules_.adds_only_essentials && !is_key && field.value.exists()) || !is_first(field.name)) continue;
        plan.columns.push_back(new_column(field, /*is_key=*/false, row));
      } else if (column->chosen && may_widen && rules_.may_retype && fields == &change.values &&
                 change.operation != ChangeOperation::kDelete) {
        const Type* const given = row.declared_type(field.name, i);
        std::optional<Type> type = given != nullptr || field.value.exists() ? needed_type(*column, given, field.value) : std::nullopt;
        if (type) type = widened(*column, *type, row, given != nullptr && *given == *type);
        if (type && is_first(field.name))
          plan.columns.push_back({.wanted = {.name = column->name, .type = std::move(*type), .key = column->is_key}, .present = column});
      }
    }
  }
  return plan;
}

bool TablePlanner::is_untyped_null(const Field& field, const rows::Description& row, const PlannedTable* table) const {
  return field.value.is_null() && (table == nullptr || table->column(field.name) == nullptr) && row.declared_type(field.name) == nullptr &&
         std::ranges::count(rules_.key, field.name) == 0;
}

bool TablePlanner::has_untyped_null(const RowChange& change, const rows::Description& row, const PlannedTable* table) const {
  if (!rules_.guesses || !rules_.inference.skips_nulls || (!row.is_declared && row.has_native_types())) return false;
  const auto is_untyped = [&](const Field& field) { return is_untyped_null(field, row, table); };
  return std::ranges::any_of(change.values, is_untyped) || (change.match_whole_row && std::ranges::any_of(change.match, is_untyped));
}

void TablePlanner::drop_untyped_nulls(RowChange& change, const rows::Description& row, const PlannedTable* table) const {
  if (!has_untyped_null(change, row, table)) return;
  const auto is_untyped = [&](const Field& field) { return is_untyped_null(field, row, table); };
  for (std::vector<Field>* const fields : {&change.values, &change.match}) {
    if (fields->empty() || (fields == &change.match && !change.match_whole_row)) continue;
    const Field first = fields->front();
    std::erase_if(*fields, is_untyped);
    if (fields->empty()) fields->push_back(first);
  }
}

}  // namespace sluice::sql
