// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/column_type.hpp"

#include <algorithm>
#include <charconv>
#include <map>

#include <sluice/values/notation.hpp>
#include <sluice/values/times.hpp>

#include "connectors/lib/mysql/json_numbers.hpp"

namespace sluice::mysql {
namespace {

constexpr int kMariadbJsonDepth = 31;
constexpr int kMysqlJsonDepth = 99;

bool nests_beyond(std::string_view json, int limit) {
  int depth = 0;
  bool in_string = false;
  for (std::size_t at = 0; at < json.size() && depth <= limit; ++at) {
    const char c = json[at];
    if (c == '\\') ++at;
    if (c == '"') in_string = !in_string;
    if (!in_string) depth += static_cast<int>(c == '[' || c == '{') - static_cast<int>(c == ']' || c == '}');
  }
  return depth > limit;
}

template <int kLimit>
values::Fit limit_nesting(values::Value& json) {
  if (!nests_beyond(json.text, kLimit)) return values::Fit::kExact;
  json.reset();
  return values::Fit::kReplaced;
}

values::Fit fit_binary_json(values::Value& json) {
  auto rounded = round_json_numbers(json.text);
  if (rounded) json.text = std::move(*rounded);
  return std::max(limit_nesting<kMysqlJsonDepth>(json), rounded ? values::Fit::kRounded : values::Fit::kExact);
}

// A label doubles its quotes, and has escapes for a backslash, a line break and NUL.
std::vector<std::string> enum_labels(std::string_view type) {
  std::vector<std::string> labels;
  for (std::size_t open = type.find('\''); open != std::string_view::npos; open = type.find('\'')) {
    std::string& label = open == 0 && !labels.empty() ? labels.back() += '\'' : labels.emplace_back();
    type.remove_prefix(open + 1);
    const std::string_view part = type.substr(0, type.find('\''));
    for (std::size_t i = 0; i < part.size(); ++i) {
      const bool is_escape = part[i] == '\\' && i + 1 < part.size();
      if (is_escape) ++i;
      const std::size_t code = is_escape ? std::string_view("nr0").find(part[i]) : std::string_view::npos;
      label += code == std::string_view::npos ? part[i] : std::string_view("\n\r\0", 3)[code];
    }
    type.remove_prefix(std::min(part.size() + 1, type.size()));
  }
  return labels;
}

}  // namespace

ColumnType ColumnType::parse(std::string_view text) {
  static const std::map<std::string_view, std::int64_t> kBytes = {{"tinytext", 0xFF}, {"text", 0xFFFF}, {"mediumtext", 0xFFFFFF},
                                                                  {"tinyblob", 0xFF}, {"blob", 0xFFFF}, {"mediumblob", 0xFFFFFF}};
  ColumnType type{.name = std::string(text),
                  .base = std::string(text.substr(0, text.find_first_of("( "))),
                  .is_unsigned = text.find(" unsigned") != std::string_view::npos};
  const auto read_after = [&](char mark, std::int64_t& number) {
    if (const std::size_t at = text.find(mark); at != std::string_view::npos)
      std::from_chars(text.data() + std::min(text.find_first_not_of(' ', at + 1), text.size()), text.data() + text.size(), number);
  };
  read_after('(', type.length);
  read_after(',', type.scale);
  if (const auto bytes = kBytes.find(type.base); bytes != kBytes.end()) type.length = bytes->second;
  if (type.base == "year") type.name = type.base;
  if (type.base == "vector") type.length *= static_cast<std::int64_t>(sizeof(float));
  if (type.integer_bits() != 0 && text != "tinyint(1)") type.name = type.base + (type.is_unsigned ? " unsigned" : "");
  return type;
}

unsigned ColumnType::integer_bits() const {
  static const std::map<std::string_view, unsigned> kBits = {
      {"tinyint", 8}, {"smallint", 16}, {"mediumint", 24}, {"int", 32}, {"bigint", 64}};
  const auto bits = kBits.find(base);
  return bits == kBits.end() ? 0 : bits->second;
}

TypeKind ColumnType::kind() const {
  using enum TypeKind;
  static const std::map<std::string_view, TypeKind> kKinds = {
      {"tinyint", kInt16},      {"smallint", kInt16},      {"mediumint", kInt32}, {"int", kInt32}, {"bigint", kInt64},
      {"float", kFloat},        {"double", kDouble},       {"decimal", kDecimal}, {"date", kDate}, {"time", kTime},
      {"datetime", kTimestamp}, {"timestamp", kTimestamp}, {"json", kJson}};
  if (const auto found = kKinds.find(base); found != kKinds.end()) return found->second;
  if (base.ends_with("char") || base.ends_with("text")) return kString;
  return base.ends_with("binary") || base.ends_with("blob") || is_geometry(base) || base == "vector" ? kBinary : kOther;
}

values::Storage ColumnType::storage() const {
  if (name == "json") return {.kind = TypeKind::kJson, .adjust = base == "json" ? fit_binary_json : limit_nesting<kMariadbJsonDepth>};
  values::Storage held{.kind = name == "tinyint(1)" ? TypeKind::kBool : kind(), .has_non_finite = false};
  if (base == "enum") held.names = enum_labels(name);
  if (held.kind == TypeKind::kDecimal) {
    held.precision = static_cast<int>(length);
    held.scale = static_cast<int>(scale);
  }
  if (held.kind == TypeKind::kTime || held.kind == TypeKind::kTimestamp) held.scale = static_cast<int>(length);
  if (held.kind == TypeKind::kDate || held.kind == TypeKind::kTimestamp) {
    constexpr std::int64_t kYear1 = -719'162;  // in days since 1970
    constexpr std::int64_t kYear10000 = 2'932'897;
    const std::int64_t day = held.kind == TypeKind::kDate ? 1 : values::kDaySeconds * values::counts_per_second(held.scale);
    held.min = kYear1 * day;
    held.max = (kYear10000 * day) - 1;
  }
  return held;
}

bool ColumnType::holds_json(std::string_view json) const {
  return base == "json" ? !nests_beyond(json, kMysqlJsonDepth) && !round_json_numbers(json) : !nests_beyond(json, kMariadbJsonDepth);
}

bool is_geometry(std::string_view base) {
  return base.starts_with("geom") || base.ends_with("point") || base.ends_with("linestring") || base.ends_with("polygon");
}

std::optional<std::string> notation_literal(std::string_view text, Notation notation) {
  const auto count = values::parse_notation(text, notation);
  if (!count) return std::nullopt;
  std::string number;
  values::append_decimal({reinterpret_cast<const char*>(&*count), sizeof(*count)}, values::notation_scale(notation), number);
  return number;
}

Notation postgres_notation(std::string_view source_type, const ColumnType& target) {
  using enum Notation::Kind;
  if (source_type.starts_with("interval")) return {.kind = kInterval};
  if (!source_type.starts_with("timestamp") && source_type.ends_with("with time zone"))
    return target.scale == values::kZonedKey.digits ? values::kZonedKey : Notation{.kind = kZonedTime};
  if (source_type == "pg_lsn") return {.kind = kLogPosition};
  return {.kind = source_type == "xid" || source_type == "xid8" || source_type == "cid" ? kNumeral : kNone};
}

}  // namespace sluice::mysql
