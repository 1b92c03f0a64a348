// SPDX-License-Identifier: Apache-2.0
#include "type_map.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>

#include <fmt/format.h>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/change/table_info.hpp>
#include "connectors/lib/mysql/column_type.hpp"

namespace sluice::mysql_sink {
namespace {

using enum SourceType::Family;

constexpr int kModifierHeader = 4;  // the length word that atttypmod includes
constexpr int kVarcharMax = 255;
constexpr int kUuidLength = 36;
constexpr int kDecimalDigitsMax = 65;
constexpr int kDecimalScaleMax = 30;
constexpr int kKeyBytesMax = 3072;
constexpr int kFixedKeyBytesMax = 32;
constexpr int kCharacterBytes = 4;

ArrayElement array_element(std::uint32_t element) {
  const TypeKind kind = type_of_postgres(element, -1).kind;
  if (kind == TypeKind::kJson) return ArrayElement::kJson;
  if (kind == TypeKind::kBool) return ArrayElement::kBool;
  if (kind >= TypeKind::kInt16 && kind <= TypeKind::kDecimal) return ArrayElement::kNumber;
  if (kind == TypeKind::kTimestamp || kind == TypeKind::kTimestampTz) return ArrayElement::kTimestamp;
  return element == oid::kBox ? ArrayElement::kBox : ArrayElement::kString;
}

SourceType built_in_type(std::uint32_t id) {
  // MySQL treats these differently from the others of their TypeKind.
  static const std::map<std::uint32_t, SourceType::Family> kSpecial = {
      {oid::kName, kText}, {oid::kOid, kBigint}, {oid::kMoney, kMoney}, {oid::kBpchar, kPadded}};
  // In the order of TypeKind.
  constexpr auto kFamilies = std::to_array({kOther, kOther, kBool, kSmallint, kInteger, kBigint, kReal, kDouble, kNumeric, kText, kBytes,
                                            kJson, kUuid, kDate, kTime, kTimestamp, kTimestamp});
  static_assert(kFamilies.size() == static_cast<std::size_t>(TypeKind::kList));
  if (oid::is_array(id)) return {.family = kArray, .element = array_element(oid::element_of(id))};
  if (const auto found = kSpecial.find(id); found != kSpecial.end()) return {.family = found->second};
  return {.family = kFamilies.at(static_cast<std::size_t>(type_of_postgres(id, -1).kind))};
}

int number_or(std::string_view text, int fallback) {
  std::from_chars(text.data(), text.data() + text.size(), fallback);
  return fallback;
}

// Empty if DECIMAL is too small.
std::string decimal_type(int modifier) {
  if (modifier < kModifierHeader) return fmt::format("decimal({},{})", kDecimalDigitsMax, kDecimalScaleMax);
  const Type type = type_of_postgres(oid::kNumeric, modifier);
  return type.precision > kDecimalDigitsMax || type.scale > kDecimalScaleMax ? ""
                                                                             : fmt::format("decimal({},{})", type.precision, type.scale);
}

// The name is rebuilt from its parts, because it comes from a record.
std::string same_mysql_type(std::string_view name, bool key) {
  const auto type = mysql::ColumnType::parse(name);
  const std::string& base = type.base;
  if (type.integer_bits() != 0) return base + (type.is_unsigned ? " unsigned" : "");
  if (base == "year" || (base == "geometry" && !key)) return base;
  const bool is_short_binary = (base == "binary" || base == "varbinary") && type.length > 0 && type.length <= kFixedKeyBytesMax;
  if (base != "datetime" && base != "timestamp" && base != "time" && base != "bit" && !is_short_binary) return "";
  return type.length == 0 ? base : fmt::format("{}({})", base, type.length);
}

// Empty for the types that are stored as strings.
std::string fixed_type(const SourceType& type) {
  static const std::map<SourceType::Family, std::string_view> kTypes = {
      {kBool, "tinyint(1)"}, {kSmallint, "smallint"},   {kInteger, "int"}, {kBigint, "bigint"},         {kReal, "float"},
      {kDouble, "double"},   {kMoney, "decimal(19,2)"}, {kDate, "date"},   {kTimestamp, "datetime(6)"}, {kTime, "time(6)"}};
  if (!type.own_type.empty()) return type.own_type;
  if (const auto found = kTypes.find(type.family); found != kTypes.end()) return std::string(found->second);
  return type.family == kNumeric ? decimal_type(type.modifier) : "";
}

// 0 if the length is not limited.
int characters_max(const SourceType& type) {
  if (type.family == kUuid) return kUuidLength;
  return (type.family == kText || type.family == kPadded) && type.modifier > kModifierHeader ? type.modifier - kModifierHeader : 0;
}

// The characters that each of the key's long strings may have.
int key_share(const std::vector<sql::TrackedColumn>& columns) {
  int bytes = kKeyBytesMax;
  std::vector<int> lengths;
  for (const sql::TrackedColumn& column : columns) {
    if (!column.key) continue;
    if (const SourceType type = SourceType::of(column); fixed_type(type).empty()) {
      lengths.push_back(characters_max(type) == 0 ? kKeyBytesMax : characters_max(type));
    } else {
      bytes -= kFixedKeyBytesMax;
    }
  }
  std::ranges::sort(lengths);
  int characters = bytes / kCharacterBytes;
  auto sharing = static_cast<int>(lengths.size());
  for (const int length : lengths) {
    if (length > characters / sharing) return characters / sharing;
    characters -= length;
    --sharing;
  }
  return kKeyBytesMax / kCharacterBytes;
}

std::string string_type(const SourceType& type, bool narrow_rows) {
  if (type.family == kBytes) return "longblob";
  if (type.family == kJson || type.family == kArray) return "json";
  const int length = characters_max(type);
  return length == 0 || length > kVarcharMax || narrow_rows ? std::string(kLongText) : fmt::format("varchar({})", length);
}

std::string key_string_type(const SourceType& type, int share) {
  if (type.family == kBytes) return fmt::format("varbinary({})", share * kCharacterBytes);
  return fmt::format("varchar({})", characters_max(type) == 0 ? share : std::min(share, characters_max(type)));
}

}  // namespace

SourceType SourceType::of(const sql::TrackedColumn& column) {
  const bool is_domain = !column.base_type.empty();
  if (!is_domain && column.type.find("._") != std::string::npos) return {.family = kUserArray};
  SourceType type = built_in_type(static_cast<std::uint32_t>(number_or(is_domain ? column.base_type : column.type, 0)));
  type.modifier = number_or(is_domain ? column.base_modifier : column.modifier, -1);
  if (column.type.starts_with(cdc::kMysqlTypePrefix))
    type.own_type = same_mysql_type(column.type.substr(cdc::kMysqlTypePrefix.size()), column.key);
  return type;
}

std::vector<std::string> map_types(const std::vector<sql::TrackedColumn>& columns, bool narrow_rows) {
  const int share = key_share(columns);
  std::vector<std::string> types;
  for (const sql::TrackedColumn& column : columns) {
    const SourceType type = SourceType::of(column);
    std::string& name = types.emplace_back(fixed_type(type));
    if (name.empty()) name = column.key ? key_string_type(type, share) : string_type(type, narrow_rows);
  }
  return types;
}

std::string define_type(std::string_view type, bool key, std::string_view collation) {
  std::string definition(type);
  for (char& c : definition) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  if (type == kLongText || type.starts_with("varchar")) definition.append(" COLLATE ").append(collation);
  // Without explicit_defaults_for_timestamp, the server would replace NULL by the current time.
  if (!key && type.starts_with("timestamp")) definition += " NULL";
  return key ? definition + " NOT NULL" : definition;
}

}  // namespace sluice::mysql_sink
