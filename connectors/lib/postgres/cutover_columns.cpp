// SPDX-License-Identifier: Apache-2.0
// The part of CutoverPlanner that plans tables and their columns.
#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/utf8.hpp>
#include "connectors/lib/postgres/column_conversions.hpp"
#include "connectors/lib/postgres/cutover_planner.hpp"
#include "connectors/lib/postgres/stored_text.hpp"
#include "connectors/lib/sql/tokens/tokens.hpp"

namespace sluice::postgres {
namespace {

using cutover::Expression, cutover::Sequence;

constexpr Duration kRowTestsTime{240'000};  // for one table; an action ends after 300 s

// The text of a literal for a column of `type`.
std::optional<std::string> value_text(const Expression& value, const std::string& type, bool from_mysql) {
  using enum Expression::Kind;
  const bool is_bytes = value.kind == kBytes || (value.kind == kString && from_mysql);
  if (is_bytes && type == "bytea") return "\\x" + cutover::hex_of(value.text);
  if (!is_utf8(value.text) || value.text.find('\0') != std::string::npos) return std::nullopt;
  if (from_mysql && value.text.find("????") != std::string::npos) return std::nullopt;
  if (value.kind == kBits && cutover::base_type(type) == "bit") {
    const auto width = static_cast<std::size_t>(cutover::type_length(type));
    return std::string(width - std::min(width, value.text.size()), '0') + value.text;
  }
  if (value.kind == kBits && cutover::is_number_type(type)) {
    std::uint64_t number = 0;
    const bool fits = std::from_chars(value.text.data(), value.text.data() + value.text.size(), number, 2).ec == std::errc();
    return fits ? std::optional(std::to_string(number)) : std::nullopt;
  }
  if (from_mysql && (type == "date" || type.starts_with("timestamp")) && sql::is_zero_date(value.text)) return "-infinity";
  return value.text;
}

// The name that a query without quotes finds, unless that belongs to a system column.
std::string usual_column_name(const std::string& name) {
  const std::string lower = sql::lower_case(name);
  return std::string(stored_column_name(is_system_column(lower) ? name : lower));
}

// A wildcard replaces each character that --type or a shell would interpret.
std::string as_type_pattern(std::string name) {
  std::ranges::replace_if(name, [](char c) { return sql::has_character(R"('\[*:)", c); }, '?');
  return name;
}

}  // namespace

// to_regtype accepts only a type name, so the second statement is safe.
std::string CutoverPlanner::canonical_type(const std::string& type) {
  if (const auto known = canonical_types_.find(type); known != canonical_types_.end()) return known->second;
  try {
    const bool is_plain = sql::lower_case(type).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_ .,()[]") == std::string::npos;
    if (is_plain && !sql_.query("SELECT to_regtype($1)", {type}).is_null(0, 0)) {
      const Rows value = sql_.query("SELECT NULL::" + type);
      const Rows spelled =
          sql_.query("SELECT format_type($1, $2)", {std::to_string(PQftype(value.get(), 0)), std::to_string(PQfmod(value.get(), 0))});
      return canonical_types_[type] = spelled.text(0, 0);
    }
  } catch (const SqlError& error) {
    compare::reject_request(fmt::format("`{}` is not a type of the target: {}", type, error.what()));
  }
  compare::reject_request(fmt::format("`{}` is not a type of the target", type));
}

// Returns why the rows cannot be converted without a loss, or an empty string.
std::string CutoverPlanner::test_conversion(const cutover::Column& column, const std::string& type) {
  const std::string value = converted_value(name(column.name), column.type, type);
  const bool only_parses = type == "uuid" || type == "boolean" || type.starts_with("json") || type == "inet" || column.type == "json";
  const std::string back = column.type == "bytea" ? fmt::format("convert_to({}, 'UTF8')", value)
                                                  : fmt::format("{}{}::{}", value, column.type == "boolean" ? "::text" : "", column.type);
  const std::string changed = only_parses ? value + " IS NULL" : fmt::format("{} <> {}", back, name(column.name));
  const std::uint64_t left_ms = (tests_deadline_ - std::min(tests_deadline_, context().monotonic_ns())) / 1'000'000;
  try {
    const Names found = query(fmt::format("SET LOCAL statement_timeout = {}; SELECT 1 FROM {} WHERE {} IS NOT NULL AND {} LIMIT 1",
                                          left_ms + 1, name(target_name()), name(column.name), changed));
    return found.empty() ? "" : "a value would be rounded or cut";
  } catch (const SqlError& error) {
    if (error.sqlstate() != "57014") return error.what();
    // These conversions fail instead of changing a value.
    const bool is_exact = only_parses || (column.type.starts_with("timestamp") && type == "timestamp with time zone");
    if (!is_exact) return "the table is too large to test whether a value would be rounded or cut; convert the column by hand";
    note("The table is too large to test its values before the conversion", column.name);
    return "";
  }
}

// A wanted type that the sink cannot write is left to the stage `table`.
std::string CutoverPlanner::first_type(const cutover::Column& source) {
  std::string lossless = lossless_type(source.type);
  if (source.wanted_type == "keep") return lossless;
  std::string type = source.wanted_type.empty() ? usual_type(this->source(), source) : canonical_type(source.wanted_type);
  if (!sink_can_write(lossless, type, cutover::Dialect::kMysql)) return lossless;
  if (type != lossless) record_conversion(source, source.wanted_type.empty() ? type : source.wanted_type);
  return type;
}

// The sink adds the primary key.
void CutoverPlanner::plan_table(const cutover::TableName& wanted) {
  if (!from_mysql()) return;
  cutover::TableName table = wanted;
  complete(table);
  const cutover::TableName lower{table.schema, sql::lower_case(table.name)};
  const Rows found =
      sql_.query("SELECT to_regclass($1), to_regclass($2), to_regnamespace($3)", {name(table), name(lower), name(table.schema)});
  if (!found.is_null(0, 0)) return;
  if (table.may_fold_case && !source().has_namesake && found.is_null(0, 1)) table = lower;
  std::string columns;
  std::string comments;
  if (!source().comment.empty()) comments = fmt::format(";\nCOMMENT ON TABLE {} IS {}", name(table), literal(source().comment));
  for (const cutover::Column& column : source().columns) {
    const std::string quoted = name(usual_column_name(column.name));
    // An insert leaves out a generated column.
    const bool not_null = column.not_null && column.generated.empty();
    append_item(columns, fmt::format("\n  {} {}{}", quoted, first_type(column), not_null ? " NOT NULL" : ""), ",");
    if (!column.comment.empty()) comments += fmt::format(";\nCOMMENT ON COLUMN {}.{} IS {}", name(table), quoted, literal(column.comment));
  }
  if (found.is_null(0, 2)) add("CREATE SCHEMA " + name(table.schema));
  add(fmt::format("CREATE TABLE {} ({}){}", name(table), columns, comments));
}

// A key that has only 0 and 1 so far is still a number.
bool CutoverPlanner::looks_boolean(const cutover::Column& source, const cutover::Column& target) {
  if (source.type != "tinyint(1)" || target.type != "smallint" || this->source().is_identifier(source)) return false;
  const std::set<std::string_view> flags = {"", "0", "1", "'0'", "'1'"};
  if (flags.contains(source.default_value) && test_conversion(target, "boolean").empty()) return true;
  note("The tinyint(1) column has other values than 0 and 1, so it stays a number", source.name);
  return false;
}

// Empty if the column keeps its type.
std::string CutoverPlanner::new_type(const cutover::Column& source, const cutover::Column& target) {
  if (source.wanted_type == "keep") return "";
  if (source.wanted_type.empty()) return !is_decided() && looks_boolean(source, target) ? "boolean" : "";
  std::string type = canonical_type(source.wanted_type);
  if (type == target.type || (target.type == "enum" && !cutover::is_text_type(type))) return "";
  // A conversion that can round is tested again, because rows may have arrived since the decision.
  const bool is_exact = sink_can_write(target.type, type, this->source().dialect);
  const bool tests = !is_decided() || (applies() && !is_exact && !is_live());
  if (const std::string problem = tests ? test_conversion(target, type) : ""; !problem.empty()) {
    refuse_conversion(source, type, problem);
    return "";
  }
  return is_exact || !is_live() ? type : "";
}

std::string CutoverPlanner::planned_value(const std::string& reference, const cutover::Column& present,
                                          const cutover::Column& planned) const {
  return present.type == planned.type ? reference : converted_value(reference, present.type, planned.type);
}

bool CutoverPlanner::is_valid_value(const std::string& expression) {
  if (!valid_values_.contains(expression) && execute("SELECT " + expression).empty()) valid_values_.insert(expression);
  return valid_values_.contains(expression);
}

// Empty if there is none, or no translation.
std::string CutoverPlanner::new_default(const cutover::Column& source, const cutover::Column& target) {
  if (source.default_value.empty()) return "";
  const std::optional<Expression> parsed = Expression::parse(source.default_value, this->source().dialect);
  const Expression* const constant = parsed ? parsed->constant() : nullptr;
  if (constant != nullptr && constant->kind == Expression::Kind::kKeyword && constant->text == "null") return "";
  std::optional<std::string> value;
  if (constant == nullptr) {
    if (parsed) value = cutover::Translator(this->source(), this->target()).sql(*parsed);
  } else if (const auto text = value_text(*constant, target.type, from_mysql())) {
    if (target.type == "boolean" && (*text == "0" || *text == "1")) return *text == "1" ? "true" : "false";
    value = cutover::is_number_type(target.type) && sql::is_number(*text) ? *text : literal(*text);
  }
  // One bad default would fail the statement that changes all columns.
  if (value && (target.type == "enum" || is_valid_value(fmt::format("({})::{}", *value, target.type)))) return *value;
  note_default(source);
  return "";
}

// Nearly every text column of MySQL ignores case. An application looks rows up by those with a unique index.
void CutoverPlanner::note_ignored_case(const cutover::Column& source) {
  const bool is_unique = std::ranges::any_of(this->source().indexes, [&](const cutover::Index& index) {
    return index.unique && std::ranges::count(index.parts, source.name, &cutover::IndexPart::column) > 0;
  });
  if (!is_unique) return count_column("Text without a unique index ignores case at the source, but not at the target");
  const std::string rule = fmt::format("{}.{}=citext", as_type_pattern(source_label()), as_type_pattern(source.name));
  note(
      "A unique index ignores case at the source, but not at the target. To keep that, run CREATE EXTENSION citext there and pass the "
      "option",
      fmt::format("{} (--type '{}')", source.name, rule));
}

void CutoverPlanner::plan_properties(const cutover::Column& source, const cutover::Column& target) {
  if (!cutover::is_text_type(target.type) || target.type == "enum") return;
  if (!source.labels.empty()) {
    const std::string labels = literal_list(source.labels);
    require_of(target, "labels",
               source.type == "set" ? fmt::format("string_to_array({}, ',') <@ ARRAY[{}]", name(target.name), labels)
                                    : fmt::format("{} IN ({})", name(target.name), labels));
    if (source.type == "enum") note("The labels of an enum are checked, but sort as text", source.name);
  } else if (from_mysql() && source.collation.ends_with("_ci") && target.collation.empty()) {
    note_ignored_case(source);
  } else if (!from_mysql() && !source.collation.empty() && source.collation != target.collation) {
    note("The target's column has another collation", fmt::format("{} COLLATE {}", source.name, source.collation));
  }
}

// The target's owner may have chosen these, or the source may have changed since an earlier plan.
void CutoverPlanner::note_differences(const cutover::Column& source, const cutover::Column& target) {
  if (target.not_null && !source.not_null) note("The column is NOT NULL only at the target", source.name);
  if (target.default_value.empty() || source.sequence.kind != Sequence::Kind::kNone) return;
  const std::optional<Expression> theirs = Expression::parse(source.default_value, this->source().dialect);
  const std::optional<Expression> ours = Expression::parse(target.default_value, cutover::Dialect::kPostgres);
  if (!ours || ours->constant() == nullptr || (!source.default_value.empty() && (!theirs || theirs->constant() == nullptr))) return;
  const auto wanted = theirs ? value_text(*theirs->constant(), target.type, from_mysql()) : std::nullopt;
  const std::string type = target.type == "enum" ? "text" : target.type;
  const std::string& present = ours->constant()->text;
  if (wanted == present || (theirs && !wanted)) return;
  Names equal;
  if (wanted &&
      execute(fmt::format("SELECT 1 WHERE {}::{}::text = {}::{}::text", literal(*wanted), type, literal(present), type), &equal).empty() &&
      !equal.empty()) {
    return;
  }
  note("The target keeps another default", fmt::format("{} DEFAULT {}", source.name, target.default_value));
}

// As in MySQL, an update sets the time only if it changes the row, and gives the column no new value. The trigger would overwrite the
// sink's values.
void CutoverPlanner::plan_update_time(const cutover::Column& source, const cutover::Column& target) {
  constexpr std::string_view kPrefix = "on_update_now_";
  constexpr int kBeforeRowUpdate = 19;
  const std::string own = shortened(std::string(kPrefix) + target.name);
  const Names triggers =
      query(fmt::format("SELECT tgname FROM pg_trigger WHERE tgrelid = {0} AND tgtype & {1} = {1}", target_oid(), kBeforeRowUpdate));
  if (std::ranges::count(triggers, own) > 0) return;
  if (!target.type.starts_with("timestamp") ||
      !std::ranges::all_of(triggers, [&](const std::string& other) { return other.starts_with(kPrefix); }))
    return note("ON UPDATE CURRENT_TIMESTAMP is not translated for another type, or beside another trigger", source.name);
  if (is_live()) return;
  const std::string body = fmt::format(
      "BEGIN IF NEW.{0} IS NOT DISTINCT FROM OLD.{0} AND NEW *<> OLD THEN NEW.{0} := statement_timestamp(); END IF; RETURN NEW; END",
      name(target.name));
  add(cutover::Statement{.steps = {fmt::format("CREATE OR REPLACE FUNCTION {0}() RETURNS trigger LANGUAGE plpgsql AS {1};\n"
                                               "CREATE TRIGGER {2} BEFORE UPDATE ON {3} FOR EACH ROW EXECUTE FUNCTION {0}()",
                                               name({target_name().schema, own}), literal(body), name(own), name(target_name()))},
                         .is_shared = true});
}

// One statement rewrites the table at most once.
void CutoverPlanner::plan_columns() {
  tests_deadline_ = deadline_after(context(), kRowTestsTime);
  std::string clauses;
  for (const cutover::Column& column : source().columns) {
    cutover::Column* const existing = target_column(column);
    if (existing == nullptr) continue;
    const auto add_clause = [&](const std::string& change) {
      append_item(clauses, fmt::format("\n  ALTER {} {}", name(existing->name), change), ",");
    };
    if (const std::string type = new_type(column, *existing); !type.empty()) {
      if (!std::exchange(existing->default_value, "").empty()) add_clause("DROP DEFAULT");
      // Unlike a cast, an assignment refuses to cut a text.
      const std::string cast = type.starts_with("character varying(") && !type.ends_with("[]") ? "text" : type;
      add_clause(fmt::format("TYPE {} USING {}", type, converted_value(name(existing->name), existing->type, cast)));
      existing->type = type;
      record_conversion(column, column.wanted_type.empty() ? type : column.wanted_type);
    }
    note_differences(column, *existing);
    if (existing->default_value.empty() && existing->sequence.kind == Sequence::Kind::kNone) {
      if (const std::string value = new_default(column, *existing); !value.empty()) add_clause("SET DEFAULT " + value);
    }
    // An insert leaves out a generated column.
    if (column.not_null && !existing->not_null && column.generated.empty()) {
      add_clause("SET NOT NULL");
      existing->not_null = true;
    }
    plan_properties(column, *existing);
  }
  alter(clauses);
  for (const cutover::Column& column : source().columns) {
    if (const cutover::Column* const existing = target_column(column); existing != nullptr && column.updates_to_now)
      plan_update_time(column, *existing);
  }
}

}  // namespace sluice::postgres
