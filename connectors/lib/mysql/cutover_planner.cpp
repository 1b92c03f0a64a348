// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/compare/value_form.hpp>
#include <sluice/utf8.hpp>
#include "connectors/lib/cutover/planner.hpp"
#include "connectors/lib/mysql/column_type.hpp"
#include "connectors/lib/mysql/cutover.hpp"
#include "connectors/lib/mysql/json_numbers.hpp"
#include "connectors/lib/mysql/read_ahead.hpp"
#include "connectors/lib/mysql/schema_reader.hpp"
#include "connectors/lib/sql/tokens/tokens.hpp"

namespace sluice::mysql {
namespace {

using cutover::Expression, cutover::Index, cutover::IndexPart, cutover::Sequence;

// InnoDB indexes at most 3072 bytes, and a character has up to four.
constexpr std::int64_t kKeyCharactersMax = 768;
constexpr std::int64_t kFixedPartCharacters = 8;
constexpr std::int64_t kPrefixCharacters = 191;

bool is_binary(std::string_view type) {
  return type.find("binary") != std::string_view::npos || type.ends_with("blob");
}

bool is_large(std::string_view type) {
  return type.ends_with("text") || type.ends_with("blob");
}

bool is_string(std::string_view type) {
  return is_large(type) || type.find("char") != std::string_view::npos || is_binary(type);
}

// Whether the text is a type and nothing else, such as `decimal(10,2) unsigned`.
bool is_type(std::string_view text) {
  static const std::set<std::string, std::less<>> kNames = {"tinyint",      "smallint",       "mediumint",
                                                            "int",          "bigint",         "decimal",
                                                            "float",        "double",         "bit",
                                                            "date",         "datetime",       "timestamp",
                                                            "time",         "year",           "char",
                                                            "varchar",      "tinytext",       "text",
                                                            "mediumtext",   "longtext",       "binary",
                                                            "varbinary",    "tinyblob",       "blob",
                                                            "mediumblob",   "longblob",       "json",
                                                            "geometry",     "point",          "linestring",
                                                            "polygon",      "multipoint",     "multilinestring",
                                                            "multipolygon", "geomcollection", "geometrycollection",
                                                            "uuid",         "inet4",          "inet6"};
  const std::vector<sql::Token> tokens = sql::tokenize(text, sql::kPrintedByMysql);
  sql::Tokens in(tokens);
  if (!kNames.contains(in.take().spelling)) return false;
  if (in.accept("(")) {
    do {
      if (in.take().kind != sql::Token::Kind::kNumber) return false;
    } while (in.accept(","));
    if (!in.accept(")")) return false;
  }
  in.accept("unsigned");
  in.accept("zerofill");
  return in.empty();
}

// MariaDB prints a display width, and MySQL does not.
bool is_same_type(std::string_view a, std::string_view b) {
  return ColumnType::parse(a).name == ColumnType::parse(b).name;
}

std::string current_time(std::string_view type) {
  const std::int64_t digits = cutover::type_length(type);
  return digits == 0 ? "CURRENT_TIMESTAMP" : fmt::format("CURRENT_TIMESTAMP({})", digits);
}

bool is_date_time(std::string_view type) {
  return type.starts_with("datetime") || type.starts_with("timestamp");
}

// An expression for a number's digits, without its sign, point, exponent and outer zeros.
std::string significant_digits_sql(const std::string& number) {
  std::string digits = fmt::format("SUBSTRING_INDEX(LOWER(CONVERT({} USING utf8mb4)), 'e', 1)", number);
  for (const char mark : {'-', '+', '.', ' '}) digits = fmt::format("REPLACE({}, '{}', '')", digits, mark);
  return fmt::format("TRIM('0' FROM {})", digits);
}

// A condition for the rows whose value the conversion would round, cut or pad. Empty if the type has no such test.
std::string loss_condition(const std::string& column, const ColumnType& from, const ColumnType& to) {
  const bool from_text = is_string(from.base) || from.base == "json";
  const auto is_floating = [](const ColumnType& type) { return type.base == "float" || type.base == "double"; };
  std::string condition;
  const auto add = [&](const std::string& test) { sql::append_item(condition, test, " OR "); };
  // The server compares a number with text or a double by rounding both to doubles, which hides the loss.
  const auto compare_digits = [&](const std::string& converted) {
    add(significant_digits_sql(from_text ? column : column + " + 0") + " <> " + significant_digits_sql(converted));
  };
  const bool is_whole = to.integer_bits() != 0 || to.base == "year" || (to.base == "bit" && !from_text);
  if (is_whole || to.base == "decimal" || (is_floating(to) && to.name.find(',') != std::string::npos)) {
    if (from_text) {
      compare_digits(fmt::format("CAST({} AS DECIMAL(65, {}))", column, to.scale));
    } else {
      add(fmt::format("{0} <> ROUND({0}, {1})", column, to.scale));
    }
  }
  if (is_floating(to) && !is_floating(from)) compare_digits(column + " + 0e0");
  if (to.base == "float") add(fmt::format("{0} <> CAST({0} AS FLOAT)", column));
  if (to.base == "year") add(fmt::format("({0} + 0 <> 0 AND {0} + 0 NOT BETWEEN 1901 AND 2155)", column));
  // The text '0' becomes 2000.
  if (to.base == "year" && from_text) add(fmt::format("({0} + 0 = 0 AND {0} <> '0000')", column));
  if (is_date_time(to.base) || to.base == "date" || to.base == "time") {
    add(fmt::format("{0} <> CAST({0} AS {1})", column, is_date_time(to.base) ? fmt::format("DATETIME({})", to.length) : to.name));
    // The comparison reads only microseconds.
    if (from_text) add(fmt::format("CONVERT({} USING utf8mb4) REGEXP '[.][0-9]{{6}}0*[1-9]'", column));
  }
  if (to.base.ends_with("char")) add(fmt::format("{0} <> LEFT({0}, {1})", column, std::max<std::int64_t>(to.length, 1)));
  if (to.base.ends_with("text") && to.length != 0) add(fmt::format("OCTET_LENGTH({}) > {}", column, to.length));
  if (to.base == "binary") add(fmt::format("OCTET_LENGTH({}) <> {}", column, std::max<std::int64_t>(to.length, 1)));
  return condition;
}

// The characters that each string of the index can have.
std::int64_t key_share(const cutover::Table& table, const std::vector<std::string>& columns) {
  const std::int64_t strings = std::ranges::count_if(
      columns, [&](const std::string& name) { return table.column(name) != nullptr && is_string(table.column(name)->type); });
  return (kKeyCharactersMax - ((std::ssize(columns) - strings) * kFixedPartCharacters)) / std::max<std::int64_t>(strings, 1);
}

std::optional<std::string> number_literal(std::string_view text, Notation notation) {
  if (!notation) return sql::is_number(text) ? std::optional(std::string(text)) : std::nullopt;
  return notation_literal(text, notation);
}

// A literal of PostgreSQL, as the sink would store it in a column of `type`.
std::optional<std::string> postgres_value(const Expression& value, const cutover::Column& source, const std::string& type) {
  const auto text = [](std::string_view chars) { return cutover::quoted_text(chars, cutover::Dialect::kMysql); };
  std::string_view chars = value.text;
  if (value.kind == Expression::Kind::kKeyword) return chars == "true" ? "1" : "0";
  if (cutover::is_number_type(type)) return number_literal(chars, postgres_notation(source.type, ColumnType::parse(type)));
  if (source.type.ends_with("[]") || (type == "json" && !source.type.starts_with("json"))) {
    return chars == "{}" ? std::optional(text(type == "json" ? "[]" : "{}")) : std::nullopt;
  }
  if (source.type == "bytea" && chars.starts_with("\\x")) return fmt::format("X'{}'", cutover::hex_of(sql::bytes_of_hex(chars.substr(2))));
  if (is_date_time(type) && chars.ends_with("+00")) chars.remove_suffix(3);
  if ((is_date_time(type) || type == "date") && chars.find_first_not_of("0123456789-:. ") != std::string_view::npos) return std::nullopt;
  return text(chars);
}

std::optional<std::string> mysql_value(const Expression& value, const std::string& type) {
  using enum Expression::Kind;
  if (value.kind == kNumber || value.kind == kKeyword) return value.text;
  if (value.kind == kBits) return "b'" + value.text + '\'';
  if (value.kind == kString && value.text.find("????") != std::string::npos) return std::nullopt;
  if (is_binary(type) || !is_utf8(value.text)) return fmt::format("X'{}'", cutover::hex_of(value.text));
  return cutover::quoted_text(value.text, cutover::Dialect::kMysql);
}

class MysqlPlanner final : public cutover::Planner {
 public:
  MysqlPlanner(Connection& sql, const ConnectionConfig& login, const Context& context, const cutover::SinkFacts& sink)
      : Planner(context, sink, cutover::Dialect::kMysql), sql_(sql), login_(login) {
    sql_.query(kSetup);
  }

 private:
  static constexpr const char* kSetup = "SET lock_wait_timeout = 30, foreign_key_checks = 1";

  static Names query_in(Connection& sql, const std::string& statement) {
    Names fields;
    for (const auto& row : sql.query(statement)) fields.push_back(row.at(0));
    return fields;
  }

  static std::string execute_in(Connection& sql, const std::string& statement, Names* rows) {
    try {
      Names found = query_in(sql, statement);
      if (rows != nullptr) *rows = std::move(found);
      return "";
    } catch (const ServerError& error) {
      return error.what();
    }
  }

  using Planner::execute;
  Names query(const std::string& statement) override { return query_in(sql_, statement); }
  std::string execute(const std::string& statement, Names* rows) override { return execute_in(sql_, statement, rows); }

  [[nodiscard]] std::string lock_name(int session) const {
    return fmt::format("CONCAT('sluice_cutover_', MD5(CONCAT(DATABASE(), {})), '{}')", literal(context().connector_key()),
                       session == 0 ? "" : std::to_string(session));
  }

  bool try_lock() override {
    std::string statement = fmt::format("SELECT GET_LOCK({}, 0)", lock_name(0));
    for (int session = 1; session < kJobsMax; ++session) statement += fmt::format(" AND IS_FREE_LOCK({})", lock_name(session));
    return query(statement).at(0) == "1";
  }

  Execute open_session(int number) override {
    const auto sql = std::make_shared<Connection>(login_, context());
    sql->query_together({kSetup, fmt::format("DO GET_LOCK({}, 0)", lock_name(number))});
    return [sql](const std::string& statement, Names* rows) { return execute_in(*sql, statement, rows); };
  }

  void expect_tables(const std::vector<cutover::TableName>& names) override {
    std::vector<Statements> groups;
    groups.reserve(names.size());
    for (const cutover::TableName& table : names) groups.push_back(schema_queries(sql_, table.name));
    ahead_.emplace(sql_, groups);
  }

  // Without NO_AUTO_VALUE_ON_ZERO, adding AUTO_INCREMENT renumbers a row whose key is 0.
  [[nodiscard]] std::string_view session_settings() const override {
    return "SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO'";
  }

  cutover::Table read(cutover::TableName& table, bool with_database) override { return read_schema(sql_, table.name, with_database); }

  Names names_in_use(NameSpace space) override {
    Names names = {"PRIMARY"};
    if (space != NameSpace::kIndex) {
      names = query(
          "SELECT constraint_name FROM information_schema.table_constraints WHERE constraint_schema = DATABASE() AND constraint_type = " +
          literal(space == NameSpace::kCheck ? "CHECK" : "FOREIGN KEY"));
    }
    // MariaDB has one name space for a table's indexes and checks.
    for (const Index& index : target().indexes) {
      if (space != NameSpace::kForeignKey) names.push_back(index.name);
    }
    return names;
  }

  void plan_columns() override;
  void plan_sequence(const cutover::Column& source, const cutover::Column& target, bool advance) override;
  std::string adapt(Index& index) override;
  std::string adapt(cutover::ForeignKey& key) override;
  std::string refusal_of(const cutover::Check& check, const Expression& expression, const std::string& condition) override;
  cutover::Statement create_index(const Index& index) override;
  std::string drop_index(const Index& index) override { return fmt::format("DROP INDEX {} ON {}", name(index.name), name(target_name())); }
  std::string drop_primary_key(const Index& /*key*/) override { return "DROP PRIMARY KEY"; }
  cutover::Statement without_validation(const std::string& statement) override {
    return {.steps = {"SET foreign_key_checks = 0", statement, "SET foreign_key_checks = 1"}, .undo = "SET foreign_key_checks = 1"};
  }
  [[nodiscard]] std::string planned_value(const std::string& reference, const cutover::Column& present,
                                          const cutover::Column& planned) const override;
  [[nodiscard]] std::string shown_value(const std::string& value, std::string_view type) const override {
    const char* const function = is_binary(type) ? "HEX" : cutover::is_number_type(type) ? "" : "QUOTE";
    return fmt::format("LEFT(CONVERT({}({}) USING utf8mb4), 100)", function, value);
  }

  [[nodiscard]] bool from_mysql() const { return source().dialect == cutover::Dialect::kMysql; }
  [[nodiscard]] std::string definition(const cutover::Column& column) const;
  [[nodiscard]] bool has_collation(const std::string& collation);
  [[nodiscard]] bool misreads_json(const std::string& column);
  void override_type(const cutover::Column& source, cutover::Column& target);
  void read_uncertain_labels(const cutover::Column& source, cutover::Column& target);
  void restore_type(const cutover::Column& source, cutover::Column& target);
  void fit_type_to_keys(const cutover::Column& source, cutover::Column& target);
  std::string new_default(const cutover::Column& source, const cutover::Column& target);
  void plan_properties(const cutover::Column& source, const cutover::Column& target);

  Connection& sql_;
  const ConnectionConfig& login_;
  std::optional<ReadAhead> ahead_;
  std::map<std::string, bool> collations_;  // whether the server has them
};

bool MysqlPlanner::has_collation(const std::string& collation) {
  if (const auto known = collations_.find(collation); known != collations_.end()) return known->second;
  const std::string character_set = collation.substr(0, collation.find('_'));
  return collations_[collation] =
             execute(fmt::format("SELECT CONVERT('' USING {}) COLLATE {}", name(character_set), name(collation))).empty();
}

std::string MysqlPlanner::definition(const cutover::Column& column) const {
  std::string text = fmt::format("{} {}", name(column.name), column.type);
  if (!column.labels.empty()) text += '(' + literal_list(column.labels) + ')';
  if (cutover::is_text_type(column.type) && !column.collation.empty()) text += " COLLATE " + name(column.collation);
  text += column.not_null ? " NOT NULL" : " NULL";
  if (!column.default_value.empty()) text += " DEFAULT " + column.default_value;
  if (column.updates_to_now) text += " ON UPDATE " + current_time(column.type);
  if (column.sequence.kind != Sequence::Kind::kNone) text += " AUTO_INCREMENT";
  return text + column.attributes;
}

// Only a new collation changes which values are equal.
std::string MysqlPlanner::planned_value(const std::string& reference, const cutover::Column& present,
                                        const cutover::Column& planned) const {
  if (planned.collation == present.collation || planned.collation.empty() || !cutover::is_text_type(planned.type)) return reference;
  return fmt::format("CONVERT({} USING {}) COLLATE {}", reference, name(planned.collation.substr(0, planned.collation.find('_'))),
                     name(planned.collation));
}

// Whether MySQL's parser changes a number in a text of the quoted column. Documents are compared as by `sluice mirror verify`.
bool MysqlPlanner::misreads_json(const std::string& column) {
  const auto canonical = [](std::optional<std::string_view> json) {
    std::string out;
    compare::append_canonical(compare::Form::kJson, json.value_or(""), out);
    return out;
  };
  bool found = false;
  sql_.stream(fmt::format("SELECT {0}, CAST({0} AS JSON) FROM {1} WHERE JSON_VALID({0})", column, name(target_name())),
              [&](Connection::Values row) {
                found = found || (may_misread_number(row[0].value_or("")) && canonical(row[0]) != canonical(row[1]));
              });
  return found;
}

// Strict mode refuses to cut a value, but it rounds numbers and times, and pads bytes.
void MysqlPlanner::override_type(const cutover::Column& source, cutover::Column& target) {
  const std::string type = sql::lower_case(source.wanted_type);
  if (!is_type(type)) compare::reject_request(fmt::format("`{}` is not a type of the target", source.wanted_type));
  if (is_same_type(type, target.type)) return;
  const ColumnType parsed = ColumnType::parse(type);
  std::string changed = loss_condition(name(target.name), ColumnType::parse(target.type), parsed);
  // CHAR drops trailing spaces, which are only padding in PostgreSQL's `character`.
  if (parsed.base == "char" && cutover::base_type(source.type) != "character")
    changed += fmt::format(" OR {} LIKE '% '", name(target.name));
  // The sink would round later values, or undo the conversion. Rows may have arrived between the decision and its postponed statement.
  const bool pads = parsed.base == "binary";
  const bool can_round = pads || (!is_string(type) && (parsed.integer_bits() == 0 || ColumnType::parse(target.type).integer_bits() == 0));
  const bool tests = !is_decided() || (applies() && can_round && !is_live());
  if (tests && !changed.empty() && !query(fmt::format("SELECT 1 FROM {} WHERE {} LIMIT 1", name(target_name()), changed)).empty()) {
    return refuse_conversion(source, type, pads ? "a value would be padded or cut" : "a value would be rounded or cut");
  }
  if (tests && parsed.base == "json" && !sql_.is_mariadb() && misreads_json(name(target.name)))
    return refuse_conversion(source, type, "a number in a value would be rounded");
  if (can_round && is_live()) return;
  target.type = type;
  target.labels.clear();
}

// The server shows an emoji as `?`, so such labels are left unread. They are certain if the source has no emoji.
void MysqlPlanner::read_uncertain_labels(const cutover::Column& source, cutover::Column& target) {
  if (target.type != "enum" || !target.labels.empty() || target.collation != sql_.exact_collation() || source.labels.empty()) return;
  const auto has_emoji = [](const std::string& label) { return std::ranges::any_of(label, [](unsigned char c) { return c >= 0xF0U; }); };
  if (std::ranges::any_of(source.labels, has_emoji)) return;
  for (const auto& row : sql_.query("SHOW COLUMNS FROM " + name(target_name()))) {
    if (row.at(0) == target.name) target.labels = ColumnType::parse(row.at(1)).storage().names;
  }
}

// The sink creates wide types that compare bytes. Any other type is the choice of the target's owner.
void MysqlPlanner::restore_type(const cutover::Column& source, cutover::Column& target) {
  const bool is_sinks_text = target.collation == sql_.exact_collation() &&
                             (target.type == "longtext" || target.type.starts_with("varchar") || !target.labels.empty());
  const bool is_sinks_type = is_sinks_text || target.type == "longblob" || target.type.starts_with("varbinary") ||
                             target.type == "geometry" || (source.type == "tinyint(1)" && ColumnType::parse(target.type).name == "tinyint");
  if (!is_sinks_type) return;
  const bool is_portable = source.type != "json" && (sql_.is_mariadb() || (source.type != "uuid" && !source.type.starts_with("inet")));
  if (source.wanted_type.empty() && is_portable &&
      (is_type(source.type) || ((source.type == "enum" || source.type == "set") && !source.labels.empty()))) {
    target.type = source.type;
    target.labels = source.labels;
  }
  if (!is_sinks_text || source.collation.empty()) return;
  // MySQL and MariaDB have different default collations.
  for (const std::string& collation : {source.collation, std::string(source.collation.ends_with("_ci") ? "utf8mb4_unicode_520_ci" : "")}) {
    if (collation.empty() || !has_collation(collation)) continue;
    target.collation = collation;
    break;
  }
  if (target.collation != source.collation) {
    note(fmt::format("The target has no collation {}, so the column has {}", source.collation, target.collation), source.name);
  }
}

// A unique index and a foreign key need the whole value, so they cannot be on a LONGTEXT or LONGBLOB.
void MysqlPlanner::fit_type_to_keys(const cutover::Column& source, cutover::Column& target) {
  std::int64_t characters = 0;
  const auto fit = [&](const Names& columns) {
    if (std::ranges::count(columns, source.name) == 0) return;
    characters = std::min(characters == 0 ? kKeyCharactersMax : characters, key_share(this->target(), columns));
  };
  for (const Index& index : this->source().indexes) {
    if (index.unique && index.predicate.empty()) fit(index.whole_columns());
  }
  for (const cutover::ForeignKey& key : this->source().foreign_keys) fit(key.columns);
  if (characters == 0 || !is_large(target.type)) return;
  const std::int64_t limit = cutover::is_text_type(source.type) ? cutover::type_length(source.type) : 0;
  if (limit > 0) characters = std::min(characters, limit);
  if (!is_decided() &&
      !query(fmt::format("SELECT 1 FROM {} WHERE CHAR_LENGTH({}) > {} LIMIT 1", name(target_name()), name(target.name), characters))
           .empty()) {
    return;
  }
  target.type = fmt::format("{}({})", is_binary(target.type) ? "varbinary" : "varchar", characters);
  if (characters != limit) note("A key needs a limited length in MySQL, so longer values will be refused", source.name + ' ' + target.type);
}

// Empty if there is none, or no translation.
std::string MysqlPlanner::new_default(const cutover::Column& source, const cutover::Column& target) {
  if (source.default_value.empty()) return "";
  const std::optional<Expression> parsed = Expression::parse(source.default_value, this->source().dialect);
  std::optional<std::string> value;
  if (const Expression* const constant = parsed ? parsed->constant() : nullptr) {
    if (constant->kind == Expression::Kind::kKeyword && constant->text == "null") return "";
    value = from_mysql() ? mysql_value(*constant, target.type) : postgres_value(*constant, source, target.type);
    // These types take only an expression.
    if (value && (is_large(target.type) || target.type == "json" || is_geometry(target.type))) value = '(' + *value + ')';
  } else if (parsed) {
    value = cutover::Translator(this->source(), this->target()).sql(*parsed);
    const bool is_now = value && (sql::lower_case(*value).starts_with("current_timestamp") || value->starts_with("now("));
    if (value) value = is_now && is_date_time(target.type) ? current_time(target.type) : '(' + *value + ')';
  }
  if (!value) note_default(source);
  return value.value_or("");
}

void MysqlPlanner::plan_properties(const cutover::Column& source, const cutover::Column& target) {
  if (from_mysql() || !cutover::is_text_type(target.type) || !target.labels.empty()) return;
  const std::int64_t limit = cutover::is_text_type(source.type) ? cutover::type_length(source.type) : 0;
  if (limit > 0 && is_large(target.type)) require_of(target, "length", fmt::format("char_length({}) <= {}", name(target.name), limit));
  if (!source.collation.empty() && source.collation != "C") {
    note("The target's column has another collation", fmt::format("{} COLLATE {}", source.name, source.collation));
  }
}

// MODIFY replaces the whole definition, so it repeats what the column has.
void MysqlPlanner::plan_columns() {
  std::string clauses;
  for (const cutover::Column& column : source().columns) {
    cutover::Column* const existing = target_column(column);
    if (existing != nullptr && !from_mysql() && column.wanted_type.empty()) read_uncertain_labels(column, *existing);
    if (existing == nullptr || ((existing->type == "enum" || existing->type == "set") && existing->labels.empty())) continue;
    const cutover::Column before = *existing;
    if (!column.wanted_type.empty() && column.wanted_type != "keep") override_type(column, *existing);
    if (from_mysql() && column.wanted_type != "keep") {
      restore_type(column, *existing);
    } else if (column.wanted_type.empty() && !column.labels.empty() && existing->collation == sql_.exact_collation() &&
               existing->type != "set") {
      existing->type = "enum";
      existing->labels = column.labels;
    } else if (column.wanted_type.empty() && !is_decided()) {
      fit_type_to_keys(column, *existing);
      if (existing->type != before.type) record_conversion(column, existing->type);
    }
    if (existing->default_value.empty() && existing->sequence.kind == Sequence::Kind::kNone) {
      existing->default_value = new_default(column, *existing);
    }
    // An insert leaves out a generated column.
    existing->not_null = existing->not_null || (column.not_null && column.generated.empty());
    // The sink applies a cascade as an update, which must not set the time.
    existing->updates_to_now = (existing->updates_to_now || (column.updates_to_now && !is_live())) && is_date_time(existing->type);
    if (existing->type == "enum" && existing->labels != before.labels) {
      find_rows("labels of column " + existing->name, "Correct these rows at the source.",
                fmt::format("{} NOT IN ({})", name(existing->name), literal_list(existing->labels)), {existing->name});
    }
    if (definition(*existing) != definition(before)) sql::append_item(clauses, "\n  MODIFY " + definition(*existing), ",");
    plan_properties(column, *existing);
  }
  alter(clauses);
}

void MysqlPlanner::plan_sequence(const cutover::Column& source, const cutover::Column& target, bool advance) {
  const Sequence& wanted = source.sequence;
  std::string clauses;
  if (target.sequence.kind == Sequence::Kind::kNone) {
    const auto counts = [](const cutover::Column& column) { return column.sequence.kind != Sequence::Kind::kNone; };
    if (wanted.increment != 1 || !source.not_null || ColumnType::parse(target.type).integer_bits() == 0 ||
        std::ranges::any_of(this->target().columns, counts)) {
      return note("AUTO_INCREMENT counts up by one, in one NOT NULL integer column of a table", source.name);
    }
    cutover::Column& changed = *target_column(source);
    changed.sequence.kind = Sequence::Kind::kIdentity;
    changed.not_null = true;
    clauses = "MODIFY " + definition(changed);
    const auto leads = [&](const Index& index) { return index.parts.at(0).column == target.name; };
    if (std::ranges::none_of(this->target().indexes, leads)) clauses += fmt::format(", ADD INDEX ({})", name(target.name));
  }
  if (wanted.kind == Sequence::Kind::kShared) note("AUTO_INCREMENT counts for one table, but the source's sequence is shared", source.name);
  const std::uint64_t next = static_cast<std::uint64_t>(std::max<std::int64_t>(wanted.last_value, 0)) + (wanted.is_called ? 1 : 0);
  if (advance && wanted.is_readable && wanted.increment > 0 && std::cmp_greater(next, target.sequence.last_value)) {
    sql::append_item(clauses, fmt::format("AUTO_INCREMENT = {}", next));
  }
  alter(clauses);
}

std::string MysqlPlanner::adapt(Index& index) {
  const bool has_expression = std::ranges::any_of(index.parts, [](const IndexPart& part) { return part.column.empty(); });
  if (index.method == "hash") index.method = "btree";
  if (index.method != "btree" && index.method != "fulltext" && index.method != "spatial") return "MySQL has no such index method";
  if (!index.predicate.empty() || index.nulls_equal) return "MySQL has no partial indexes, and no NULLS NOT DISTINCT";
  if (has_expression && (!from_mysql() || sql_.is_mariadb())) return "An index on an expression is not translated for this target";
  if (index.deferrable) note("MySQL checks a constraint at once, not at commit", index.name);
  index.included.clear();
  if (from_mysql()) return "";
  Names columns;
  for (const IndexPart& part : index.parts) columns.push_back(part.column);
  const std::int64_t share = key_share(target(), columns);
  for (IndexPart& part : index.parts) {
    const std::string& type = target().column(part.column)->type;
    if (type == "json" || (index.unique && is_large(type))) return "MySQL cannot index the whole of such a value";
    const bool is_long = is_large(type) || (is_string(type) && cutover::type_length(type) > share);
    part = {
        .column = part.column, .prefix = is_long && !index.unique ? std::min(share, kPrefixCharacters) : 0, .descending = part.descending};
  }
  return "";
}

std::string MysqlPlanner::adapt(cutover::ForeignKey& key) {
  if (key.on_delete == "SET DEFAULT" || key.on_update == "SET DEFAULT") return "MySQL has no SET DEFAULT action";
  if (!key.validated) return "MySQL has no NOT VALID constraints";
  if (std::exchange(key.match_full, false) && key.columns.size() > 1) note("MySQL ignores MATCH FULL", "foreign key " + key.name);
  if (key.deferrable) note("MySQL checks a constraint at once, not at commit", "foreign key " + key.name);
  key.deferrable = key.deferred = false;
  return "";
}

std::string MysqlPlanner::refusal_of(const cutover::Check& check, const Expression& expression, const std::string& /*condition*/) {
  if (!check.validated) return "MySQL has no NOT VALID constraints";
  Names changed_by_server;
  for (const cutover::Column& column : target().columns) {
    if (column.sequence.kind != Sequence::Kind::kNone) changed_by_server.push_back(column.name);
  }
  for (const cutover::ForeignKey& key : source().foreign_keys) {
    if (key.on_delete == "SET NULL" || key.on_update == "SET NULL" || key.on_update == "CASCADE") {
      changed_by_server.insert(changed_by_server.end(), key.columns.begin(), key.columns.end());
    }
  }
  const bool is_refused = std::ranges::any_of(changed_by_server, [&](const std::string& column) { return expression.uses_column(column); });
  return is_refused ? "MySQL cannot check a column that AUTO_INCREMENT or a foreign key's action changes" : "";
}

cutover::Statement MysqlPlanner::create_index(const Index& index) {
  std::string parts;
  for (const IndexPart& part : index.parts) {
    sql::append_item(parts, fmt::format("{}{}{}", part.column.empty() ? '(' + part.expression + ')' : name(part.column),
                                        part.prefix == 0 ? "" : fmt::format("({})", part.prefix), part.descending ? " DESC" : ""));
  }
  const char* const kind = index.method == "fulltext" ? "FULLTEXT " : index.method == "spatial" ? "SPATIAL " : "";
  return {.steps = {
              fmt::format("CREATE {}INDEX {} ON {} ({})", index.unique ? "UNIQUE " : kind, name(index.name), name(target_name()), parts)}};
}

}  // namespace

std::string cut_over(Connection& sql, const ConnectionConfig& login, const Context& context, const ActionRequest& request,
                     const cutover::SinkFacts& sink) {
  return MysqlPlanner(sql, login, context, sink).run(request);
}

}  // namespace sluice::mysql
