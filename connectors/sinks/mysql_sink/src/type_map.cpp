// SPDX-License-Identifier: Apache-2.0
#include "type_map.hpp"

#include <algorithm>
#include <charconv>
#include <map>

#include <fmt/format.h>

#include <sluice/change/columns_header.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/change/table_info.hpp>
#include "connectors/lib/mysql/column_type.hpp"

namespace sluice::mysql_sink {
namespace {

using enum TypeKind;

constexpr int kVarcharMax = 255;
constexpr int kUuidLength = 36;
constexpr int kKeyBytesMax = 3072;
constexpr int kFixedKeyBytesMax = 32;
constexpr int kCharacterBytes = 4;

Type built_in_type(std::uint32_t id, int modifier) {
  constexpr int kMoneyDigits = 19;
  if (oid::is_array(id)) return {.kind = kList, .children = {type_of_postgres(oid::element_of(id), modifier)}};
  if (id == oid::kName) return {.kind = kString};
  if (id == oid::kOid) return {.kind = kInt64};
  return id == oid::kMoney ? Type{.kind = kDecimal, .precision = kMoneyDigits, .scale = 2} : type_of_postgres(id, modifier);
}

int number_or(std::string_view text, int fallback) {
  std::from_chars(text.data(), text.data() + text.size(), fallback);
  return fallback;
}

// Empty if DECIMAL is too small, unless the column may have misfits.
std::string decimal_type(const Type& type, bool allows_misfits) {
  if (type.precision == 0) return fmt::format("decimal({},{})", kDecimalDigitsMax, kDecimalScaleMax);
  const int scale = std::min(type.scale, kDecimalScaleMax);
  const int precision = std::min(type.precision - type.scale + scale, kDecimalDigitsMax);
  return precision == type.precision || allows_misfits ? fmt::format("decimal({},{})", precision, scale) : "";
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
std::string fixed_type(const SourceType& source, bool allows_misfits = false) {
  static const std::map<TypeKind, std::string_view> kTypes = {
      {kBool, "tinyint(1)"}, {kInt16, "smallint"}, {kInt32, "int"},    {kInt64, "bigint"},          {kFloat, "float"},
      {kDouble, "double"},   {kDate, "date"},      {kTime, "time(6)"}, {kTimestamp, "datetime(6)"}, {kTimestampTz, "datetime(6)"}};
  if (!source.own_type.empty()) return source.own_type;
  if (const auto found = kTypes.find(source.type.kind); found != kTypes.end()) return std::string(found->second);
  return source.type.kind == kDecimal ? decimal_type(source.type, allows_misfits) : "";
}

// 0 if the length is not limited.
int characters_max(const SourceType& source) {
  if (source.type.kind == kUuid) return kUuidLength;
  return source.type.kind == kString ? source.type.precision : 0;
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
  if (type.type.kind == kBinary) return "longblob";
  if (type.type.kind == kJson || oid::is_array(type.oid)) return "json";
  const int length = characters_max(type);
  return length == 0 || length > kVarcharMax || narrow_rows ? std::string(kLongText) : fmt::format("varchar({})", length);
}

std::string key_string_type(const SourceType& type, int share) {
  if (type.type.kind == kBinary) return fmt::format("varbinary({})", share * kCharacterBytes);
  return fmt::format("varchar({})", characters_max(type) == 0 ? share : std::min(share, characters_max(type)));
}

// The server would trim or replace a part of any other label, so the column's type would not show it.
bool is_plain_label(std::string_view label) {
  const auto is_plain = [](unsigned char c) { return c != 0 && c < 0xF0U; };
  return !label.ends_with(' ') && std::ranges::all_of(label, is_plain);
}

// Spells a label as the column's type shows it.
std::string label_literal(std::string_view label) {
  std::string escaped;
  for (const char c : label) {
    if (c == '\\' || c == '\n' || c == '\r') escaped += '\\';
    escaped += c == '\n' ? 'n' : c == '\r' ? 'r' : c;
  }
  return sql::quote(escaped, '\'');
}

// The type that `native_types` gives a column which would otherwise be text, if any.
std::string closest_mysql_type(const sql::TrackedColumn& column, const SourceType& source) {
  constexpr std::size_t kSetLabelsMax = 64;
  if (source.number.notation) return fixed_type({.type = source.number});
  if (source.type.kind == kList) return column.details.name.empty() || column.key ? "" : "json";
  const std::vector<std::string>& labels = column.details.labels;
  const bool is_set = column.type.starts_with("mysql:set");
  if (labels.empty() || !std::ranges::all_of(labels, is_plain_label) || (is_set && labels.size() > kSetLabelsMax)) return "";
  // A MySQL source shows an emoji as `?`, so a cutover could not redefine the column.
  const auto is_uncertain = [](const std::string& label) { return label.find('?') != std::string::npos; };
  if (column.type.starts_with(cdc::kMysqlTypePrefix) && std::ranges::any_of(labels, is_uncertain)) return "";
  std::string list;
  for (const std::string& label : labels) sql::append_item(list, label_literal(label), ",");
  return fmt::format("{}({})", is_set ? "set" : "enum", list);
}

}  // namespace

SourceType SourceType::of(const sql::TrackedColumn& column) {
  const bool is_domain = !column.base_type.empty();
  const bool is_array =
      column.details.name.empty() ? column.type.find("._") != std::string::npos : column.base_modifier == cdc::kTextArrayModifier;
  if (!is_domain && is_array) return {.type = {.kind = kList, .children = {Type{.kind = kOther}}}};
  const auto id = static_cast<std::uint32_t>(number_or(is_domain ? column.base_type : column.type, 0));
  SourceType type{.type = built_in_type(id, number_or(is_domain ? column.base_modifier : column.modifier, -1)), .oid = id};
  if (column.type.starts_with(cdc::kMysqlTypePrefix))
    type.own_type = same_mysql_type(column.type.substr(cdc::kMysqlTypePrefix.size()), column.key);
  if (column.type == "mysql:uuid" || column.type == "mysql:inet4" || column.type == "mysql:inet6")
    type.mariadb_type = column.type.substr(cdc::kMysqlTypePrefix.size());
  if (type.type.kind == kOther && type.own_type.empty() && id != oid::kBit) type.number = column.closest_type();
  return type;
}

std::vector<std::string> map_types(const std::vector<sql::TrackedColumn>& columns, TypeOptions options) {
  const int share = key_share(columns);
  std::vector<std::string> types;
  for (const sql::TrackedColumn& column : columns) {
    const SourceType type = SourceType::of(column);
    std::string& name = types.emplace_back(fixed_type(type, options.native_types && !column.key));
    if (name.empty() && options.native_types && options.has_mariadb_types) name = type.mariadb_type;
    if (name.empty() && options.native_types) name = closest_mysql_type(column, type);
    if (name.empty()) name = column.key ? key_string_type(type, share) : string_type(type, options.narrow_rows);
  }
  return types;
}

std::string define_type(std::string_view type, bool key, std::string_view collation) {
  if (type.starts_with("enum(") || type.starts_with("set(")) return fmt::format("{} COLLATE {}{}", type, collation, key ? " NOT NULL" : "");
  std::string definition(type);
  for (char& c : definition) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  if (type == kLongText || type.starts_with("varchar")) definition.append(" COLLATE ").append(collation);
  // Without explicit_defaults_for_timestamp, the server would replace NULL by the current time.
  if (!key && type.starts_with("timestamp")) definition += " NULL";
  return key ? definition + " NOT NULL" : definition;
}

}  // namespace sluice::mysql_sink
