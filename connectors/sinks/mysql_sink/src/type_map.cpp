// SPDX-License-Identifier: Apache-2.0
#include "type_map.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>

#include <fmt/format.h>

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

// The OIDs are those of PostgreSQL's pg_type.dat.
SourceType built_in_type(int oid) {
  static const std::map<int, SourceType::Family> kScalars = {
      {16, kBool},   {17, kBytes},  {19, kText},        {20, kBigint},      {21, kSmallint},  {23, kInteger},  {25, kText},
      {26, kBigint}, {114, kJson},  {700, kReal},       {701, kDouble},     {790, kMoney},    {1042, kPadded}, {1043, kText},
      {1082, kDate}, {1083, kTime}, {1114, kTimestamp}, {1184, kTimestamp}, {1700, kNumeric}, {2950, kUuid},   {3802, kJson}};
  static const std::map<int, ArrayElement> kTypedArrays = {
      {199, ArrayElement::kJson},       {1000, ArrayElement::kBool},      {1005, ArrayElement::kNumber}, {1007, ArrayElement::kNumber},
      {1016, ArrayElement::kNumber},    {1020, ArrayElement::kBox},       {1021, ArrayElement::kNumber}, {1022, ArrayElement::kNumber},
      {1115, ArrayElement::kTimestamp}, {1185, ArrayElement::kTimestamp}, {1231, ArrayElement::kNumber}, {3807, ArrayElement::kJson}};
  constexpr auto kStringArrays = std::to_array<int>(
      {143,  271,  629,  651,  719,  775,  791,  1001, 1002, 1003, 1006, 1008, 1009, 1010, 1011, 1012, 1013, 1014, 1015, 1017, 1018, 1019,
       1027, 1028, 1034, 1040, 1041, 1182, 1183, 1187, 1263, 1270, 1561, 1563, 2201, 2207, 2208, 2209, 2210, 2211, 2949, 2951, 3221, 3643,
       3644, 3645, 3735, 3770, 3905, 3907, 3909, 3911, 3913, 3927, 4073, 4090, 4097, 4192, 5039, 6150, 6151, 6152, 6153, 6155, 6157});
  if (const auto found = kScalars.find(oid); found != kScalars.end()) return {.family = found->second};
  if (const auto found = kTypedArrays.find(oid); found != kTypedArrays.end()) return {.family = kArray, .element = found->second};
  return {.family = std::ranges::binary_search(kStringArrays, oid) ? kArray : kOther};
}

int number_or(std::string_view text, int fallback) {
  std::from_chars(text.data(), text.data() + text.size(), fallback);
  return fallback;
}

// Empty if DECIMAL is too small.
std::string decimal_type(int modifier) {
  if (modifier < kModifierHeader) return fmt::format("decimal({},{})", kDecimalDigitsMax, kDecimalScaleMax);
  const auto bits = static_cast<unsigned>(modifier - kModifierHeader);
  const int signed_scale = static_cast<int>((bits & 0x7FFU) ^ 1024U) - 1024;
  const int scale = std::max(signed_scale, 0);
  const int digits = std::max(static_cast<int>(bits >> 16U) - signed_scale, 0) + scale;
  return digits > kDecimalDigitsMax || scale > kDecimalScaleMax ? "" : fmt::format("decimal({},{})", digits, scale);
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
  SourceType type = built_in_type(number_or(is_domain ? column.base_type : column.type, 0));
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
