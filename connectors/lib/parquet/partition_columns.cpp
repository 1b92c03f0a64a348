// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/partition_columns.hpp"

#include <charconv>
#include <optional>

#include <sluice/json_document.hpp>
#include <sluice/utf8.hpp>

#include <sluice/values/times.hpp>

namespace sluice::parquet {
namespace {

constexpr std::size_t kPartitionNamesMax = 10'000;  // further names are text

struct PartitionLevel {
  std::string name{};
  std::optional<std::string> value{};
};

// As in Hive, a plus sign and a percent sign without two digits are ordinary characters. Bytes that are not UTF-8 stay escaped.
std::string unescape_partition(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned char byte = 0;
    const bool is_escape =
        text[i] == '%' && i + 2 < text.size() && std::from_chars(&text[i + 1], &text[i + 2] + 1, byte, 16).ptr == &text[i + 2] + 1;
    bytes += is_escape ? static_cast<char>(byte) : text[i];
    if (is_escape) i += 2;
  }
  if (is_utf8(bytes)) return bytes;
  std::string escaped;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    escaped += byte < 0x80 ? std::string{c} : std::string{'%', "0123456789ABCDEF"[byte >> 4U], "0123456789ABCDEF"[byte & 15U]};
  }
  return escaped;
}

// Of two levels with one name, the lower counts.
std::vector<PartitionLevel> partition_levels(std::string_view path) {
  std::vector<PartitionLevel> levels;
  for (std::size_t slash = 0; (slash = path.find('/')) != std::string_view::npos; path.remove_prefix(slash + 1)) {
    const std::size_t equals = path.substr(0, slash).find('=');
    if (equals == 0 || equals == std::string_view::npos) continue;
    const std::string_view value = path.substr(equals + 1, slash - equals - 1);
    PartitionLevel level{.name = unescape_partition(path.substr(0, equals))};
    if (value != kNullPartition) level.value = unescape_partition(value);
    std::erase_if(levels, [&](const PartitionLevel& upper) { return upper.name == level.name; });
    levels.push_back(std::move(level));
  }
  return levels;
}

// A value has a type only if printing it gives the same text.
TypeKind partition_type(const std::string& value) {
  std::int64_t integer = 0;
  std::from_chars(value.data(), value.data() + value.size(), integer);
  if (std::to_string(integer) == value) return TypeKind::kInt64;
  std::string date;
  if (const auto days = value.size() == 10 ? values::parse_date(value) : std::nullopt) values::append_date(*days, date);
  return !date.empty() && date == value ? TypeKind::kDate : TypeKind::kString;
}

}  // namespace

void PartitionTypes::observe(std::string_view path) {
  for (const auto& [name, value] : partition_levels(path)) {
    if (!value) continue;
    const TypeKind type = partition_type(*value);
    const std::lock_guard lock(mutex_);
    if (types_.size() >= kPartitionNamesMax && !types_.contains(name)) continue;
    TypeKind& known = types_.try_emplace(name, type).first->second;
    if (known != type) known = TypeKind::kString;
  }
}

std::vector<PartitionColumn> PartitionTypes::columns_of(std::string_view path) {
  observe(path);
  std::vector<PartitionColumn> columns;
  const std::lock_guard lock(mutex_);
  for (const auto& [name, value] : partition_levels(path)) {
    const auto known = types_.find(name);
    const TypeKind type = known == types_.end() ? TypeKind::kString : known->second;
    std::string json;
    if (!value || type == TypeKind::kInt64) {
      json = value.value_or("null");
    } else {
      append_json_string(*value, json);
    }
    columns.push_back({.column = {.name = name, .type = {.kind = type}}, .json = std::move(json)});
  }
  return columns;
}

}  // namespace sluice::parquet
