// SPDX-License-Identifier: Apache-2.0
#include "ddl/column_definition.hpp"

#include <algorithm>
#include <array>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {
namespace {

// REAL_AS_FLOAT, ORACLE, MAXDB and PAD_CHAR_TO_FULL_LENGTH change what a type means.
constexpr std::uint64_t kTypeModes = (1U << 0U) | (1U << 9U) | (1U << 12U) | (1U << 31U);
constexpr std::uint64_t kEmptyStringIsNull = std::uint64_t{1} << 32U;  // in MariaDB
constexpr std::uint32_t kFloatBitsMax = 24;

constexpr auto kTypeAliases = std::to_array<std::pair<std::string_view, std::string_view>>({{"bool", "tinyint"},
                                                                                            {"boolean", "tinyint"},
                                                                                            {"int1", "tinyint"},
                                                                                            {"int2", "smallint"},
                                                                                            {"int3", "mediumint"},
                                                                                            {"int4", "int"},
                                                                                            {"int8", "bigint"},
                                                                                            {"numeric", "decimal"},
                                                                                            {"dec", "decimal"},
                                                                                            {"fixed", "decimal"},
                                                                                            {"double precision", "double"},
                                                                                            {"real", "double"},
                                                                                            {"character varying", "varchar"},
                                                                                            {"char varying", "varchar"},
                                                                                            {"character", "char"},
                                                                                            {"point", "geometry"},
                                                                                            {"linestring", "geometry"},
                                                                                            {"polygon", "geometry"},
                                                                                            {"multipoint", "geometry"},
                                                                                            {"multilinestring", "geometry"},
                                                                                            {"multipolygon", "geometry"},
                                                                                            {"geometrycollection", "geometry"},
                                                                                            {"geomcollection", "geometry"}});

DeclaredColumn take_declared_type(Tokens& in) {
  const auto* const alias = std::ranges::find_if(kTypeAliases, [&](const auto& entry) { return in.accept(entry.first); });
  const std::string base = alias == kTypeAliases.end() ? lower_case(in.take().text) : std::string(alias->second);
  std::vector<Tokens> arguments = Tokens(in).take_group().items();
  DeclaredColumn column{take_type_arguments(base, in)};
  using enum Type;
  if (column.type == kDecimal && column.length == 0) column.length = 10;
  if (arguments.empty() && (column.type == kChar || column.type == kBinary || column.type == kBit)) column.length = 1;
  if (column.type == kFloat && arguments.size() == 1 && parse_number(arguments[0].take().text).value_or(0) > kFloatBitsMax)
    column.type = kDouble;
  column.is_rounded = (column.type == kFloat || column.type == kDouble) && arguments.size() == 2;
  if ((column.type == kText || column.type == kBlob) && arguments.empty())
    column.size = base.starts_with("tiny") ? 1 : base.starts_with("medium") ? 3 : base.starts_with("long") ? 4 : 2;
  for (std::string& label : column.labels) label.erase(label.find_last_not_of(' ') + 1);
  const auto is_string = [](const Tokens& argument) { return argument.peek().kind == Token::Kind::kString; };
  if (!column.labels.empty() && !std::ranges::all_of(arguments, is_string)) column.type = kUnknown;
  return column;
}

// Attributes that decide neither the type nor a value.
bool skip_attribute(Tokens& in) {
  if (in.accept_any({"signed", "visible", "invisible", "virtual", "stored", "persistent", "not enforced", "enforced", "not secondary",
                     "on delete set null", "on update set null", "on delete no action", "on update no action"})) {
    return true;
  }
  if (!in.accept_any({"comment", "column_format", "storage", "srid", "on update", "on delete", "match"})) return false;
  in.take();
  in.take_group();
  return true;
}

bool accept_constraint(Tokens& in, ColumnDefinition& definition) {
  if (in.accept_any({"unique key", "unique"})) {
    definition.column.in_unique = true;
  } else if (in.accept_any({"primary key", "key"})) {
    definition.is_primary = definition.column.in_unique = true;
  } else if (in.accept("constraint")) {
    if (!in.at({"check", "references"})) in.take();
  } else if (in.at({"check", "references"})) {
    if (!in.accept("check") && in.accept("references")) take_table(in, "");
    in.take_group();
    definition.is_checked = true;
  } else {
    return false;
  }
  return true;
}

bool accept_attribute(Tokens& in, ColumnDefinition& definition) {
  DeclaredColumn& column = definition.column;
  if (accept_collation(in, column.collation)) {
    definition.inherits_collation = false;
  } else if (in.accept("not null")) {
    column.nullable = false;
  } else if (in.accept("null")) {
    column.nullable = true;
    definition.may_be_required = false;
  } else if (in.accept("default")) {
    definition.default_value = take_literal(in);
  } else if (in.accept_any({"unsigned", "zerofill"})) {
    (column.type == Type::kInteger ? column.is_unsigned : column.is_rounded) = true;
  } else if (in.accept("auto_increment")) {
    column.auto_increment = true;
    column.nullable = false;
  } else if (in.accept_any({"generated always as", "as"})) {
    column.is_generated = true;
    in.take_group();
  } else if (in.accept("first")) {
    definition.after = "";
  } else if (in.accept("after")) {
    definition.after = in.take().text;
  } else {
    return accept_constraint(in, definition) || skip_attribute(in);
  }
  return true;
}

}  // namespace

bool accept_collation(Tokens& in, std::string& collation) {
  const bool is_charset = in.accept_any({"character set", "charset"});
  if (!is_charset && !in.accept("collate")) return false;
  in.accept("=");
  std::string name = lower_case(in.take().text);
  if (name == "utf8" || name.starts_with("utf8_")) name.insert(4, "mb3");
  // MariaDB's collations uca1400_* take their character set from the context.
  if (name == "default" || name.starts_with("uca")) name = kUnknownCollation;
  if (!is_charset || collation.empty()) collation = std::move(name);
  return true;
}

ColumnDefinition parse_column(std::string name, Tokens in, std::uint64_t sql_mode) {
  const bool depends_on_mode = (sql_mode & kTypeModes) != 0 && ((sql_mode & kTypeModes) != 1 || in.at({"real"}));
  const bool is_surely_null = !in.has({"default", "not null", "as", "auto_increment", "serial", "key", "timestamp"});
  ColumnDefinition definition{.column = take_declared_type(in), .is_surely_null = is_surely_null};
  DeclaredColumn& column = definition.column;
  column.name = std::move(name);
  definition.may_be_required = column.type == Type::kTimestamp;
  while (accept_attribute(in, definition)) {
  }
  definition.is_understood = in.empty() && !depends_on_mode && column.type != Type::kUnknown && column.type != Type::kVector;
  if (definition.is_primary) column.nullable = false;
  std::optional<Literal>& value = definition.default_value;
  if (value && value->kind == Literal::Kind::kString && value->text.empty() && (sql_mode & kEmptyStringIsNull) != 0) value = Literal{};
  return definition;
}

DeclaredColumn ColumnDefinition::resolve(const std::string& table_collation, bool is_mariadb) const {
  DeclaredColumn resolved = column;
  if (inherits_collation) resolved.collation = table_collation;
  if (is_mariadb && column.type == Type::kJson) {
    resolved.type = Type::kText;
    resolved.size = 4;
    resolved.collation = "utf8mb4_bin";
  }
  if (resolved.is_text() && resolved.collation == "binary")
    resolved.type = resolved.type == Type::kChar ? Type::kBinary : resolved.type == Type::kText ? Type::kBlob : Type::kVarbinary;
  if (!resolved.has_collation()) resolved.collation.clear();
  return resolved;
}

}  // namespace sluice::mysql_cdc
