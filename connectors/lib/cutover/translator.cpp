// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cutover/translator.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>

#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>
#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sql/tokens/tokens.hpp"

namespace sluice::cutover {
namespace {

using Kind = Expression::Kind;
using Words = std::set<std::string_view>;

// A function with one meaning. `{}` stands for the arguments.
struct Function {
  std::string_view postgres_name;
  std::string_view mysql_name;
  std::string_view postgres;
  std::string_view mysql;
  int arguments;  // -1 for any number
};
constexpr auto kFunctions = std::to_array<Function>({
    {"current_timestamp", "current_timestamp", "CURRENT_TIMESTAMP", "CURRENT_TIMESTAMP(6)", 0},
    {"current_timestamp", "current_timestamp", "CURRENT_TIMESTAMP({})", "CURRENT_TIMESTAMP({})", 1},
    {"now", "now", "CURRENT_TIMESTAMP", "CURRENT_TIMESTAMP(6)", 0},
    {"localtimestamp", "now", "CURRENT_TIMESTAMP({})", "CURRENT_TIMESTAMP({})", 1},
    {"localtimestamp", "", "", "CURRENT_TIMESTAMP(6)", 0},
    {"current_date", "curdate", "CURRENT_DATE", "curdate()", 0},
    {"gen_random_uuid", "uuid", "gen_random_uuid()", "uuid()", 0},
    {"char_length", "char_length", "char_length({})", "char_length({})", 1},
    {"length", "character_length", "char_length({})", "char_length({})", 1},
    {"octet_length", "octet_length", "octet_length({})", "octet_length({})", 1},
    {"", "length", "octet_length({})", "", 1},
    {"lower", "lower", "lower({})", "lower({})", 1},
    {"upper", "upper", "upper({})", "upper({})", 1},
    {"", "lcase", "lower({})", "", 1},
    {"", "ucase", "upper({})", "", 1},
    {"btrim", "trim", "btrim({})", "trim({})", 1},
    {"abs", "abs", "abs({})", "abs({})", 1},
    {"coalesce", "coalesce", "coalesce({})", "coalesce({})", -1},
    {"", "ifnull", "coalesce({})", "", 2},
    {"nullif", "nullif", "nullif({})", "nullif({})", 2},
    {"", "json_array", "'[]'", "", 0},
    {"", "json_object", "'{{}}'", "", 0},
    {"", "json_valid", "({0} IS NULL OR {0}::json IS NOT NULL)", "", 1},
});

bool is_own_function(std::string_view name, Dialect dialect) {
  static const Words kBoth = {"abs",      "ceil",  "ceiling", "char_length",  "coalesce",    "concat",         "concat_ws", "floor",
                              "greatest", "least", "left",    "length",       "lower",       "lpad",           "ltrim",     "md5",
                              "mod",      "now",   "nullif",  "octet_length", "regexp_like", "regexp_replace", "replace",   "reverse",
                              "right",    "round", "rpad",    "rtrim",        "sign",        "substr",         "upper"};
  static const Words kPostgres = {"array_length",
                                  "btrim",
                                  "cardinality",
                                  "clock_timestamp",
                                  "date_part",
                                  "date_trunc",
                                  "gen_random_uuid",
                                  "isempty",
                                  "jsonb_array_length",
                                  "jsonb_build_array",
                                  "jsonb_build_object",
                                  "jsonb_typeof",
                                  "num_nonnulls",
                                  "num_nulls",
                                  "random",
                                  "split_part",
                                  "statement_timestamp",
                                  "strpos",
                                  "timezone",
                                  "to_tsvector",
                                  "transaction_timestamp",
                                  "trunc"};
  static const Words kMysql = {"curdate",
                               "current_timestamp",
                               "curtime",
                               "dayofmonth",
                               "hex",
                               "if",
                               "ifnull",
                               "json_array",
                               "json_extract",
                               "json_length",
                               "json_object",
                               "json_type",
                               "json_unquote",
                               "json_valid",
                               "lcase",
                               "locate",
                               "month",
                               "rand",
                               "sha2",
                               "trim",
                               "ucase",
                               "unhex",
                               "unix_timestamp",
                               "utc_date",
                               "utc_timestamp",
                               "uuid",
                               "uuid_to_bin",
                               "year"};
  return kBoth.contains(name) || (dialect == Dialect::kPostgres ? kPostgres : kMysql).contains(name);
}

bool is_built_in_type(std::string_view type) {
  static const Words kTypes = {"bigint",
                               "boolean",
                               "bpchar",
                               "bytea",
                               "character",
                               "character varying",
                               "date",
                               "double precision",
                               "inet",
                               "integer",
                               "interval",
                               "json",
                               "jsonb",
                               "numeric",
                               "real",
                               "regconfig",
                               "smallint",
                               "text",
                               "time without time zone",
                               "timestamp with time zone",
                               "timestamp without time zone",
                               "tsvector",
                               "uuid"};
  if (type.ends_with("[]")) type.remove_suffix(2);
  const std::size_t open = std::min(type.find('('), type.size());
  const std::size_t close = type.find_first_not_of("0123456789,", open + 1);
  return kTypes.contains(base_type(type)) && (open == type.size() || (close != std::string_view::npos && close == type.rfind(')')));
}

std::string upper_case(std::string text) {
  for (char& c : text) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return text;
}

bool is_control(char c) {
  return static_cast<unsigned char>(c) < 0x20U || c == '\x7f';
}

}  // namespace

std::string quoted_name(std::string_view name, Dialect dialect) {
  return sql::quote(name, dialect == Dialect::kMysql ? '`' : '"');
}

std::string hex_of(std::string_view bytes) {
  std::string hex;
  values::append_hex(bytes, hex);
  return hex;
}

std::string quoted_text(std::string_view text, Dialect dialect) {
  const bool is_mysql = dialect == Dialect::kMysql;
  const bool has_escapes = is_mysql || std::ranges::any_of(text, is_control);
  std::string out = has_escapes && !is_mysql ? "E'" : "'";
  for (const char c : text) {
    if (const std::size_t named = std::string_view("\n\r\t").find(c); named != std::string_view::npos) {
      out.append(1, '\\').append(1, "nrt"[named]);
    } else if (is_control(c)) {
      if (is_mysql) return fmt::format("_utf8mb4 X'{}'", hex_of(text));
      out += fmt::format("\\x{:02x}", c);
    } else {
      out.append(c == '\'' || (c == '\\' && has_escapes) ? 2 : 1, c);
    }
  }
  return out + '\'';
}

std::optional<std::string> Translator::sql(std::string_view expression) const {
  const std::optional<Expression> parsed = Expression::parse(expression, from_.dialect);
  return parsed ? sql(*parsed) : std::nullopt;
}

std::optional<std::string> Translator::sql(const Expression& expression) const {
  std::vector<std::string> operands;
  for (const Expression& operand : expression.operands) {
    Sql written = sql(operand);
    if (!written) return std::nullopt;
    operands.push_back(*std::move(written));
  }
  const std::string& text = expression.text;
  const bool in_mysql = is_same_dialect() && to_.dialect == Dialect::kMysql;
  switch (expression.kind) {
    case Kind::kColumn:
      return column(text);
    case Kind::kNumber:
      return text;
    case Kind::kKeyword:
      return upper_case(text);
    case Kind::kString:
      // MySQL prints a question mark for each byte of a character outside utf8mb3.
      if (from_.dialect == Dialect::kMysql && text.find("????") != std::string::npos) return std::nullopt;
      return is_utf8(text) && text.find('\0') == std::string::npos ? Sql(quoted_text(text, to_.dialect)) : std::nullopt;
    case Kind::kBytes:
      return in_mysql ? Sql("X'" + hex_of(text) + '\'') : std::nullopt;
    case Kind::kBits:
      return is_same_dialect() ? Sql("B'" + text + '\'') : std::nullopt;
    case Kind::kArray:
      return is_same_dialect() && !in_mysql ? Sql(fmt::format("ARRAY[{}]", fmt::join(operands, ", "))) : std::nullopt;
    case Kind::kCast:
      return from_.dialect == Dialect::kPostgres ? cast(expression, operands[0]) : std::nullopt;
    case Kind::kCall:
      return call(expression, operands);
    case Kind::kOperator:
      return operation(expression, operands);
  }
  return std::nullopt;
}

bool Translator::is_numeric(const Expression& expression) const {
  if (expression.kind == Kind::kColumn) return is_number_type(from_.column(expression.text)->type);
  if (expression.kind == Kind::kCast) return is_number_type(expression.text);
  return expression.kind == Kind::kNumber ||
         (!expression.operands.empty() && std::ranges::all_of(expression.operands, [&](const Expression& e) { return is_numeric(e); }));
}

Translator::Sql Translator::column(const std::string& name) const {
  const Column* const source = from_.column(name);
  const Column* const target = to_.column(name);
  if (source == nullptr || target == nullptr) return std::nullopt;
  const bool was_number = is_number_type(source->type) || (from_.dialect == Dialect::kMysql && source->type == "bit(1)");
  return quoted_name(target->name, to_.dialect) + (target->type == "boolean" && was_number ? "::integer" : "");
}

Translator::Sql Translator::cast(const Expression& expression, const std::string& operand) const {
  const std::string& type = expression.text;
  const Expression& value = expression.operands[0];
  if (is_same_dialect() && is_built_in_type(type)) return fmt::format("({})::{}", operand, type);
  if (value.kind == Kind::kString && is_number_type(type)) return sql::is_number(value.text) ? Sql(value.text) : std::nullopt;
  // The target infers the type of a label or a date from the other operand. MySQL has no such literals as arrays and intervals.
  if (value.kind == Kind::kString) {
    const bool is_plain = is_text_type(type) || type == "date" || type == "timestamp without time zone" ||
                          (type.find('.') != std::string::npos && !type.ends_with(']'));
    return is_same_dialect() || is_plain ? Sql(operand) : std::nullopt;
  }
  if (value.kind == Kind::kKeyword) return operand;
  if (is_same_dialect()) return std::nullopt;
  const bool keeps_number = (type == "numeric" || type == "double precision") && is_numeric(value);
  const bool keeps_text = type == "text" && ((value.kind == Kind::kColumn && is_text_type(from_.column(value.text)->type)) ||
                                             (value.kind == Kind::kCast && is_text_type(value.text)));
  return keeps_number || keeps_text ? Sql(operand) : std::nullopt;
}

Translator::Sql Translator::call(const Expression& expression, const std::vector<std::string>& arguments) const {
  const std::string list = fmt::to_string(fmt::join(arguments, ", "));
  const std::string& name = expression.text;
  if (is_same_dialect() && is_own_function(name, to_.dialect)) return fmt::format("{}({})", name, list);
  if (is_same_dialect() && name == "localtimestamp" && arguments.empty()) return "LOCALTIMESTAMP";
  for (const Function& function : kFunctions) {
    if (name != (from_.dialect == Dialect::kMysql ? function.mysql_name : function.postgres_name)) continue;
    const std::string_view pattern = to_.dialect == Dialect::kMysql ? function.mysql : function.postgres;
    if (pattern.empty() || (function.arguments >= 0 && function.arguments != std::ssize(arguments))) continue;
    return fmt::format(fmt::runtime(pattern), list);
  }
  return std::nullopt;
}

// The parser makes no other operators than those of its own list.
Translator::Sql Translator::operation(const Expression& expression, const std::vector<std::string>& operands) const {
  static const Words kPortable = {"or", "and", "=", "<>", "<", "<=", ">", ">=", "like"};
  const std::string& name = expression.text;
  if (name == "not") return fmt::format("(NOT {})", operands[0]);
  if (name == "between") return fmt::format("({} BETWEEN {} AND {})", operands[0], operands[1], operands[2]);
  if (name == "in") return fmt::format("({} IN ({}))", operands[0], fmt::join(operands.begin() + 1, operands.end(), ", "));
  if (name == "case") {
    std::string choices;
    for (std::size_t i = 0; i + 1 < operands.size(); i += 2) choices += fmt::format("WHEN {} THEN {} ", operands[i], operands[i + 1]);
    return fmt::format("(CASE {}ELSE {} END)", choices, operands.back());
  }
  if (operands.size() == 1) return fmt::format("({} {})", operands[0], upper_case(name));
  if (!is_same_dialect() && name == "<=>") return fmt::format("({} IS NOT DISTINCT FROM {})", operands[0], operands[1]);
  if (!is_same_dialect() && name == "is distinct from") return fmt::format("(NOT ({} <=> {}))", operands[0], operands[1]);
  const bool is_arithmetic = (name == "+" || name == "-" || name == "*") && is_numeric(expression);
  if (!is_same_dialect() && !is_arithmetic && !kPortable.contains(name)) return std::nullopt;
  return fmt::format("({} {} {})", operands[0], upper_case(name), operands[1]);
}

}  // namespace sluice::cutover
