// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/utf8.hpp>
#include "connectors/lib/cutover/planner.hpp"
#include "connectors/lib/cutover/tokens.hpp"
#include "connectors/lib/postgres/cutover.hpp"
#include "connectors/lib/postgres/schema_reader.hpp"
#include "connectors/lib/postgres/stored_text.hpp"

namespace sluice::postgres {
namespace {

using cutover::Expression, cutover::Index, cutover::IndexPart, cutover::Sequence;

constexpr Duration kRowTestsTime{240'000};           // for one table; an action ends after 300 s
constexpr std::int64_t kIndexedCharactersMax = 600;  // a B-tree entry has at most 2704 bytes

bool is_integer(std::string_view type) {
  return type == "smallint" || type == "integer" || type == "bigint";
}

// An expression for the column's value as `type`. It fails for a number other than 0 and 1 as a boolean.
std::string converted(const cutover::Column& column, const std::string& type) {
  const std::string name = quote(column.name);
  if (column.type == "bytea" && type == "uuid") return fmt::format("encode({}, 'hex')::uuid", name);
  if (column.type == "bytea" && cutover::is_text_type(type)) return fmt::format("convert_from({}, 'UTF8')::{}", name, type);
  if (column.type == "boolean" && cutover::is_number_type(type)) return fmt::format("{}::integer::{}", name, type);
  return fmt::format("{}{}::{}", name, type == "boolean" ? "::text" : "", type);
}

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

std::string sequence_options(const Sequence& sequence) {
  std::string options;
  const auto add_limit = [&](const char* word, const std::string& limit) {
    if (!limit.empty()) append_item(options, fmt::format("{} {}", word, compare::integer_argument<std::int64_t>(limit, word)), " ");
  };
  if (sequence.increment != 1) append_item(options, fmt::format("INCREMENT {}", sequence.increment), " ");
  add_limit("MINVALUE", sequence.minimum);
  add_limit("MAXVALUE", sequence.maximum);
  if (sequence.start != 1 || !options.empty()) append_item(options, fmt::format("START {}", sequence.start), " ");
  if (sequence.cycles) append_item(options, "CYCLE", " ");
  return options;
}

bool is_ahead(const Sequence& source, const Sequence& target) {
  if (source.last_value == target.last_value) return source.is_called && !target.is_called;
  return (source.last_value > target.last_value) == (source.increment > 0);
}

class PostgresPlanner final : public cutover::Planner {
 public:
  PostgresPlanner(Connection& sql, const Context& context, const cutover::SinkFacts& sink)
      : Planner(context, sink, cutover::Dialect::kPostgres), sql_(sql), tests_deadline_(deadline_after(context, kRowTestsTime)) {
    sql_.query("SET lock_timeout = '30s'; SET statement_timeout = 0; SET row_security = off");
  }

 private:
  Names query(const std::string& statement) override {
    const Rows rows = sql_.query(statement);
    Names fields;
    for (int i = 0; i < rows.size(); ++i) fields.push_back(rows.text(i, 0));
    return fields;
  }

  std::string execute(const std::string& statement) override {
    try {
      sql_.query(statement);
      return "";
    } catch (const SqlError& error) {
      return error.what();
    }
  }

  bool try_lock() override {
    return sql_.query("SELECT pg_try_advisory_lock(hashtext('sluice_cutover ' || $1))", {std::string(context().connector_key())})
        .flag(0, 0);
  }

  [[nodiscard]] std::string_view session_settings() const override { return "SET TimeZone = UTC"; }

  cutover::Table read(cutover::TableName& table, bool with_database) override {
    if (table.schema.empty()) table.schema = query("SELECT coalesce(current_schema(), 'public')").at(0);
    table = {std::string(stored_name(table.schema)), std::string(stored_name(table.name))};
    return read_schema(sql_, table, with_database);
  }

  Names names_in_use(NameSpace space) override {
    const std::string table = literal(name(target_name())) + "::regclass";
    const std::string relations =
        "UNION SELECT relname FROM pg_class WHERE relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = " + table + ')';
    return query(
        fmt::format("SELECT conname FROM pg_constraint WHERE conrelid = {} {}", table, space == NameSpace::kIndex ? relations : ""));
  }

  void plan_columns() override;
  void plan_sequence(const cutover::Column& source, const cutover::Column& target, bool advance) override;
  std::string adapt(Index& index) override;
  std::string adapt(cutover::ForeignKey& key) override {
    return key.parent_is_unique ? "" : "PostgreSQL needs a unique index on the columns that a foreign key refers to";
  }
  std::string refusal_of(const cutover::Check& /*check*/, const Expression& /*expression*/) override { return ""; }
  std::string create_index(const Index& index) override;
  std::string drop_index(const Index& index) override { return "DROP INDEX " + name({target_name().schema, index.name}); }
  std::string drop_primary_key(const Index& key) override { return "DROP CONSTRAINT " + name(key.name); }

  [[nodiscard]] bool from_mysql() const { return source().dialect == cutover::Dialect::kMysql; }
  std::string canonical_type(const std::string& type);
  std::string test_conversion(const cutover::Column& column, const std::string& type);
  bool looks_boolean(const cutover::Column& source, const cutover::Column& target);
  std::string new_type(const cutover::Column& source, const cutover::Column& target);
  std::string new_default(const cutover::Column& source, const cutover::Column& target);
  void plan_properties(const cutover::Column& source, const cutover::Column& target);
  std::string create_sequence(const Sequence& sequence, const cutover::Column& target);

  Connection& sql_;
  const std::uint64_t tests_deadline_;
};

// to_regtype accepts only a type name, so the second statement is safe.
std::string PostgresPlanner::canonical_type(const std::string& type) {
  try {
    const bool is_plain = sql::lower_case(type).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_ .,()[]") == std::string::npos;
    if (is_plain && !sql_.query("SELECT to_regtype($1)", {type}).is_null(0, 0)) {
      const Rows value = sql_.query("SELECT NULL::" + type);
      return sql_.query("SELECT format_type($1, $2)", {std::to_string(PQftype(value.get(), 0)), std::to_string(PQfmod(value.get(), 0))})
          .text(0, 0);
    }
  } catch (const SqlError& error) {
    compare::reject_request(fmt::format("`{}` is not a type of the target: {}", type, error.what()));
  }
  compare::reject_request(fmt::format("`{}` is not a type of the target", type));
}

// Returns why the rows cannot be converted without a loss, or an empty string.
std::string PostgresPlanner::test_conversion(const cutover::Column& column, const std::string& type) {
  const std::string value = converted(column, type);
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

// A key that has only 0 and 1 so far is still a number.
bool PostgresPlanner::looks_boolean(const cutover::Column& source, const cutover::Column& target) {
  const auto is_own_key = [&](const Index& index) { return index.unique && index.whole_columns() == Names{source.name}; };
  const auto refers = [&](const cutover::ForeignKey& key) { return std::ranges::count(key.columns, source.name) > 0; };
  if (source.type != "tinyint(1)" || target.type != "smallint" || source.sequence.kind != Sequence::Kind::kNone ||
      std::ranges::any_of(this->source().indexes, is_own_key) || std::ranges::any_of(this->source().foreign_keys, refers)) {
    return false;
  }
  const std::set<std::string_view> flags = {"", "0", "1", "'0'", "'1'"};
  if (flags.contains(source.default_value) && test_conversion(target, "boolean").empty()) return true;
  note("The tinyint(1) column has other values than 0 and 1, so it stays a number", source.name);
  return false;
}

// Empty if the column keeps its type.
std::string PostgresPlanner::new_type(const cutover::Column& source, const cutover::Column& target) {
  if (source.wanted_type == "keep") return "";
  if (source.wanted_type.empty()) return !is_decided() && looks_boolean(source, target) ? "boolean" : "";
  std::string type = canonical_type(source.wanted_type);
  if (type == target.type || (target.type == "enum" && !cutover::is_text_type(type))) return "";
  if (const std::string problem = is_decided() ? "" : test_conversion(target, type); !problem.empty()) {
    compare::reject_request(fmt::format("column {} cannot become {}: {}", source.name, type, problem));
  }
  return type;
}

// Empty if there is none, or no translation.
std::string PostgresPlanner::new_default(const cutover::Column& source, const cutover::Column& target) {
  if (source.default_value.empty()) return "";
  const std::optional<Expression> parsed = Expression::parse(source.default_value, this->source().dialect);
  const Expression* const constant = parsed ? parsed->constant() : nullptr;
  if (constant != nullptr && constant->kind == Expression::Kind::kKeyword && constant->text == "null") return "";
  std::optional<std::string> value;
  if (constant == nullptr) {
    if (parsed) value = cutover::Translator(this->source(), this->target()).sql(*parsed);
  } else if (const auto text = value_text(*constant, target.type, from_mysql())) {
    if (target.type == "boolean" && (*text == "0" || *text == "1")) return *text == "1" ? "true" : "false";
    value = cutover::is_number_type(target.type) && cutover::is_number(*text) ? *text : literal(*text);
  }
  // One bad default would fail the statement that changes all columns.
  if (value && (target.type == "enum" || execute(fmt::format("SELECT ({})::{}", *value, target.type)).empty())) return *value;
  note_default(source);
  return "";
}

void PostgresPlanner::plan_properties(const cutover::Column& source, const cutover::Column& target) {
  if (source.updates_to_now)
    note("PostgreSQL has no ON UPDATE CURRENT_TIMESTAMP; use a trigger, or set the column in the application", source.name);
  if (!cutover::is_text_type(target.type) || target.type == "enum") return;
  if (!source.labels.empty()) {
    const std::string labels = literal_list(source.labels);
    require_of(target, "labels",
               source.type == "set" ? fmt::format("string_to_array({}, ',') <@ ARRAY[{}]", name(target.name), labels)
                                    : fmt::format("{} IN ({})", name(target.name), labels));
    if (source.type == "enum") note("The labels of an enum are checked, but sort as text", source.name);
  } else if (from_mysql() && source.collation.ends_with("_ci") && target.collation.empty()) {
    note("Comparisons and unique indexes ignore case at the source, but not at the target", source.name);
  } else if (!from_mysql() && !source.collation.empty() && source.collation != target.collation) {
    note("The target's column has another collation", fmt::format("{} COLLATE {}", source.name, source.collation));
  }
}

// One statement rewrites the table at most once.
void PostgresPlanner::plan_columns() {
  std::string clauses;
  for (const cutover::Column& column : source().columns) {
    cutover::Column* const existing = target_column(column);
    if (existing == nullptr) continue;
    const auto add_clause = [&](const std::string& change) {
      append_item(clauses, fmt::format("\n  ALTER {} {}", name(existing->name), change), ",");
    };
    if (const std::string type = new_type(column, *existing); !type.empty()) {
      if (!std::exchange(existing->default_value, "").empty()) add_clause("DROP DEFAULT");
      add_clause(fmt::format("TYPE {} USING {}", type, converted(*existing, type)));
      existing->type = type;
      record_conversion(column, column.wanted_type.empty() ? type : column.wanted_type);
    }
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
}

// Returns an expression for the new sequence. Only an integer can be an identity, and BIGINT UNSIGNED is numeric.
std::string PostgresPlanner::create_sequence(const Sequence& sequence, const cutover::Column& target) {
  using enum Sequence::Kind;
  const std::string column = name(target.name);
  const std::string options = sequence_options(sequence);
  if ((sequence.kind == kIdentity || sequence.kind == kAlways) && is_integer(target.type)) {
    alter(fmt::format("{}ALTER {} ADD GENERATED {} AS IDENTITY{}", target.not_null ? "" : fmt::format("ALTER {} SET NOT NULL, ", column),
                      column, sequence.kind == kAlways ? "ALWAYS" : "BY DEFAULT", options.empty() ? "" : " (" + options + ')'));
    return fmt::format("pg_get_serial_sequence({}, {})", literal(name(target_name())), literal(target.name));
  }
  const cutover::Named wanted{.name = sequence.name.empty() ? fmt::format("{}_{}_seq", target_name().name, target.name) : sequence.name};
  const bool is_shared = sequence.kind == kShared;
  const std::string full_name = name({target_name().schema, is_shared ? sequence.name : choose_name(wanted, NameSpace::kIndex)});
  add(fmt::format("CREATE SEQUENCE IF NOT EXISTS {}{}{}{};\nALTER TABLE {} ALTER {} SET DEFAULT nextval({})", full_name,
                  options.empty() ? "" : " ", options, is_shared ? "" : fmt::format(" OWNED BY {}.{}", name(target_name()), column),
                  name(target_name()), column, literal(full_name)));
  return literal(full_name);
}

void PostgresPlanner::plan_sequence(const cutover::Column& source, const cutover::Column& target, bool advance) {
  const Sequence& wanted = source.sequence;
  const Sequence& existing = target.sequence;
  const bool exists = existing.kind != Sequence::Kind::kNone;
  const std::string sequence = exists ? literal(name({existing.schema, existing.name})) : create_sequence(wanted, target);
  if (!advance) return;
  if (exists && (existing.increment > 0) != (wanted.increment > 0))
    return note("The target's sequence counts in the other direction", source.name);
  // A sequence never goes back. Another table may have advanced a shared one.
  const auto beyond = [&](const std::string& value) {
    return fmt::format("coalesce({} {} pg_sequence_last_value({}), true)", value, wanted.increment > 0 ? '>' : '<', sequence);
  };
  if (!wanted.is_readable) {
    const std::string last = fmt::format("{}({})::bigint", wanted.increment > 0 ? "max" : "min", name(target.name));
    const std::string rows = fmt::format("FROM {} HAVING count(*) > 0 AND {}", name(target_name()), beyond(last));
    if (!exists || !query("SELECT 1 " + rows).empty()) add(fmt::format("SELECT setval({}, {}) {}", sequence, last, rows));
  } else if (exists ? !existing.is_readable || is_ahead(wanted, existing) : is_ahead(wanted, {.last_value = wanted.start})) {
    const bool is_known = exists ? existing.is_readable : wanted.kind != Sequence::Kind::kShared;
    add(fmt::format("SELECT setval({}, {}, {}){}", sequence, wanted.last_value, wanted.is_called,
                    is_known ? "" : " WHERE " + beyond(std::to_string(wanted.last_value))));
  }
}

std::string PostgresPlanner::adapt(Index& index) {
  static const std::set<std::string_view> kMethods = {"btree", "hash", "gin", "gist", "spgist", "brin"};
  if (!kMethods.contains(index.method)) return "Full-text, spatial and extension indexes are not translated";
  if (!from_mysql()) return "";
  index.method = "btree";
  for (IndexPart& part : index.parts) {
    const std::int64_t prefix = std::exchange(part.prefix, 0);
    if (prefix == 0 || part.column.empty()) continue;
    const std::string& type = target().column(part.column)->type;
    const bool is_string = type == "bytea" || cutover::is_text_type(type);
    const std::int64_t length = cutover::type_length(type);
    if (!is_string || (!index.unique && length > 0 && length <= kIndexedCharactersMax)) continue;
    // A hash index finds equal values of any length.
    if (!index.unique && index.parts.size() == 1) {
      index.method = "hash";
      part.descending = false;
    } else {
      part.expression = fmt::format("substr({}, 1, {})", name(std::exchange(part.column, "")), prefix);
    }
  }
  index.is_constraint = index.unique && !index.whole_columns().empty() && std::ranges::none_of(index.parts, &IndexPart::descending);
  return "";
}

std::string PostgresPlanner::create_index(const Index& index) {
  std::string parts;
  for (const IndexPart& part : index.parts) {
    const char* const nulls = part.descending ? " NULLS LAST" : " NULLS FIRST";
    append_item(parts, fmt::format("{}{}{}{}", part.column.empty() ? '(' + part.expression + ')' : name(part.column),
                                   part.operator_class.empty() ? "" : ' ' + name(part.operator_class), part.descending ? " DESC" : "",
                                   part.nulls_reversed ? nulls : ""));
  }
  const std::string included = index.included.empty() ? "" : fmt::format(" INCLUDE ({})", name_list(index.included));
  const char* const nulls = index.nulls_equal ? " NULLS NOT DISTINCT" : "";
  if (index.is_constraint) {
    return fmt::format("ALTER TABLE {} ADD CONSTRAINT {} UNIQUE{} ({}){}{}", name(target_name()), name(index.name), nulls, parts, included,
                       cutover::deferral(index));
  }
  return fmt::format("CREATE {}INDEX {} ON {}{} ({}){}{}{}", index.unique ? "UNIQUE " : "", name(index.name), name(target_name()),
                     index.method == "btree" ? "" : " USING " + index.method, parts, included, nulls,
                     index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

}  // namespace

std::string cut_over(Connection& sql, const Context& context, const ActionRequest& request, const cutover::SinkFacts& sink) {
  return PostgresPlanner(sql, context, sink).run(request);
}

}  // namespace sluice::postgres
