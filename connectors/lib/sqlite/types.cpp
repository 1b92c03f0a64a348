// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sqlite/types.hpp"

#include <cmath>

#include <sluice/values/times.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sqlite {
namespace {

constexpr int kMicrosecondDigits = 6;
constexpr int kNanosecondDigits = 9;

// The first word that a declared type contains decides, as in SQLite's rules for affinity.
constexpr std::pair<std::string_view, TypeKind> kTypeWords[] = {{"interval", TypeKind::kOther},
                                                                {"point", TypeKind::kOther},
                                                                {"int", TypeKind::kInt64},
                                                                {"json", TypeKind::kJson},
                                                                {"char", TypeKind::kString},
                                                                {"clob", TypeKind::kString},
                                                                {"text", TypeKind::kString},
                                                                {"blob", TypeKind::kBinary},
                                                                {"real", TypeKind::kDouble},
                                                                {"floa", TypeKind::kDouble},
                                                                {"doub", TypeKind::kDouble},
                                                                {"bool", TypeKind::kBool},
                                                                {"timestamptz", TypeKind::kTimestampTz},
                                                                {"timestamp with ", TypeKind::kTimestampTz},
                                                                {"timestamp", TypeKind::kTimestamp},
                                                                {"datetime", TypeKind::kTimestamp},
                                                                {"date", TypeKind::kDate},
                                                                {"time", TypeKind::kTime},
                                                                {"enum", TypeKind::kOther},
                                                                {"dec", TypeKind::kDecimal},
                                                                {"num", TypeKind::kDecimal},
                                                                {"money", TypeKind::kDecimal},
                                                                {"binary", TypeKind::kBinary},
                                                                {"bytea", TypeKind::kBinary}};

}  // namespace

std::string declared_type(const Type& type) {
  using enum TypeKind;
  const std::string digits = type.scale > kMicrosecondDigits ? "(9)" : "";
  switch (type.kind) {
    case kUnknown:
      return "";
    case kBool:
      return "BOOLEAN";
    case kInt16:
    case kInt32:
    case kInt64:
      return "INTEGER";
    case kFloat:
    case kDouble:
      return "REAL";
    case kDecimal:
      // NUMERIC stores 10.00 as an integer, which SQLite divides without a remainder.
      return type.scale > 0 ? "REAL" : "NUMERIC";
    case kBinary:
      return "BLOB";
    case kDate:
      return "DATE";
    case kTime:
      return "TIME" + digits;
    case kTimestamp:
      return "DATETIME" + digits;
    case kTimestampTz:
      return "TIMESTAMPTZ" + digits;
    default:
      return type.kind == kJson || type.kind >= kList ? "JSON TEXT" : "TEXT";
  }
}

Type type_of_declared(std::string_view declared) {
  const std::string name = sql::lower_case(declared);
  if (name.empty() || name == "any") return {};
  for (const auto& [word, kind] : kTypeWords) {
    if (name.find(word) == std::string::npos) continue;
    if (kind < TypeKind::kTime) return {.kind = kind};
    return {.kind = kind, .scale = name.ends_with("(9)") ? kNanosecondDigits : kMicrosecondDigits};
  }
  return {.kind = TypeKind::kOther};
}

bool has_text_affinity(std::string_view declared) {
  const std::string name = sql::lower_case(declared);
  const auto has = [&](std::string_view word) { return name.find(word) != std::string::npos; };
  return !has("int") && (has("char") || has("clob") || has("text"));
}

std::string decimal_text(double number) {
  if (std::isinf(number)) return number < 0 ? "-Infinity" : "Infinity";
  std::array<char, 400> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed).ptr};
}

void append_stored(sqlite3_stmt* row, int column, TypeKind kind, std::string& out) {
  using enum TypeKind;
  const int stored = sqlite3_column_type(row, column);
  values::Value value;
  if (stored == SQLITE_INTEGER) {
    value.integer = sqlite3_column_int64(row, column);
    value.kind = kind == kBool && (value.integer == 0 || value.integer == 1) ? kBool : kInt64;
    if (kind == kDecimal || kind == kString) return append_json_string(std::to_string(value.integer), out);
  } else if (stored == SQLITE_FLOAT) {
    value.real = sqlite3_column_double(row, column);
    value.kind = kDouble;
    if (kind == kDecimal || kind == kString) return append_json_string(decimal_text(value.real), out);
  } else if (stored != SQLITE_NULL) {
    value.text = text_of(row, column);
    value.kind = stored == SQLITE_BLOB ? kBinary : kString;
  }
  if (stored == SQLITE_TEXT && (kind == kTimestamp || kind == kTimestampTz)) {
    constexpr std::size_t kDateLength = 10;
    if (const auto moment = values::parse_moment(value.text); moment && moment->has_clock) {
      if (value.text[kDateLength] == ' ') value.text[kDateLength] = 'T';
      if (kind == kTimestampTz && !moment->offset) value.text += 'Z';
    }
  }
  values::append_json(value, values::JsonStyle::kEvent, out);
}

}  // namespace sluice::sqlite
