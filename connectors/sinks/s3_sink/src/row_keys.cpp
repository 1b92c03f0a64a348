// SPDX-License-Identifier: Apache-2.0
#include "row_keys.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/values/times.hpp>
#include "connectors/lib/parquet/file_reader.hpp"

namespace sluice::s3 {
namespace {

constexpr std::size_t kRowsBetweenStopChecks = 1 << 16;
constexpr std::int64_t kPlainZerosMax = 400;  // more than a double has
constexpr std::int64_t kDayNs = 86'400'000'000'000;

bool is_digit_run(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

// Returns nothing unless the text is a JSON number, so 007 is not 7.
std::optional<std::string> canonical_number(std::string_view text) {
  const auto number = values::split_number(text, values::NumberSyntax::kJson);
  if (!number) return std::nullopt;
  if (number->count == 0) return "0";
  std::string digits = std::string(number->negative ? "-" : "").append(number->digits);
  std::erase(digits, '.');
  const std::int64_t exponent = number->exponent;
  if (exponent < 0 || exponent > kPlainZerosMax) return fmt::format("{}e{}", digits, exponent);
  return digits.append(exponent, '0');
}

// A date counts as its midnight, and a timestamp without an offset as UTC.
std::optional<std::string> canonical_time(std::string_view text) {
  if (text.size() < 5 || !is_digit_run(text.substr(0, 2)) || (text[2] != ':' && text[4] != '-')) return std::nullopt;
  std::string out;
  if (const auto time = values::parse_time(text, 9)) {
    values::append_time(*time, 9, out);
    return out;
  }
  const auto moment = [&](values::Int128 nanoseconds) {
    values::append_timestamp(nanoseconds, 9, false, out);
    return out;
  };
  if (const auto days = values::parse_date(text)) return moment(values::Int128{*days} * kDayNs);
  for (const bool zoned : {true, false}) {
    if (const auto count = values::parse_timestamp(text, 6, zoned)) return moment(values::Int128{*count} * 1000);
    if (const auto count = values::parse_timestamp(text, 9, zoned)) return moment(*count);
  }
  return std::nullopt;
}

void append_key_value(std::string_view json, bool is_text, RowKey& key) {
  const std::string_view text = json.starts_with('"') ? json.substr(1, json.size() - 2) : json;
  std::optional<std::string> canonical = canonical_number(text);
  if (!canonical) canonical = canonical_time(text);
  key.values.append(canonical ? std::string_view(*canonical) : text).push_back('\0');
  if (is_text) key.spellings.append(1, '"').append(canonical && *canonical != text ? text : std::string_view());
  key.spellings.push_back('\0');
}

// Where a file has a column of the key.
struct KeySource {
  std::string_view name{};
  bool is_time = false;           // the file's column
  std::string path_json{"null"};  // a column that `path_template` holds is only in the path
  bool is_text_in_path = true;
};

std::vector<KeySource> key_sources(std::string_view path, std::string_view description, const std::vector<KeyColumn>& columns) {
  using enum TypeKind;
  const TableSchema table = parse_table_schema(description);
  const std::vector<parquet::PartitionColumn> levels = parquet::PartitionTypes().columns_of(path);
  std::vector<KeySource> sources;
  for (const KeyColumn& column : columns) {
    const TableColumn* stored = table.find(column.name);
    const TypeKind kind = stored != nullptr ? stored->type.kind : kUnknown;
    KeySource& source = sources.emplace_back(KeySource{.name = column.name, .is_text_in_path = column.is_text});
    source.is_time = kind == kDate || kind == kTime || kind == kTimestamp || kind == kTimestampTz;
    for (const parquet::PartitionColumn& level : levels) {
      if (level.column.name == column.name) source.path_json = level.json;
    }
  }
  return sources;
}

std::optional<RowKey> key_of_row(parquet::FileReader& reader, const std::vector<KeySource>& sources) {
  RowKey key;
  for (const KeySource& source : sources) {
    const std::optional<std::string_view> stored = reader.field_json(source.name);
    const std::string_view json = stored.value_or(source.path_json);
    if (json == "null") return std::nullopt;
    append_key_value(json, stored ? json.starts_with('"') && !source.is_time : source.is_text_in_path, key);
  }
  return key;
}

}  // namespace

bool RowKey::matches(const RowKey& other) const {
  if (values != other.values) return false;
  for (std::string_view own = spellings, others = other.spellings; !own.empty();) {
    const std::string_view a = own.substr(0, own.find('\0'));
    const std::string_view b = others.substr(0, others.find('\0'));
    if (!a.empty() && !b.empty() && a != b) return false;
    own.remove_prefix(a.size() + 1);
    others.remove_prefix(b.size() + 1);
  }
  return true;
}

std::string key_text(JsonValue row, const std::vector<KeyColumn>& columns) {
  RowKey key;
  for (const KeyColumn& column : columns) {
    std::string json;
    row[column.name].append_json(json);
    append_key_value(json, column.is_text && json.starts_with('"'), key);
  }
  std::erase(key.spellings, '"');  // 7 and "7" are one key
  return key.values + key.spellings;
}

std::vector<std::optional<RowKey>> read_row_keys(std::string_view path, std::string_view body, const std::vector<KeyColumn>& columns,
                                                 const Context& context) {
  parquet::FileReader reader([&](std::uint64_t offset, char* out, std::size_t size) { body.copy(out, size, offset); }, body.size(), 0, {});
  std::vector<KeySource> sources;
  std::vector<std::optional<RowKey>> keys;
  while (reader.load()) {
    for (; reader.has_row(); reader.advance()) {
      if (keys.empty()) sources = key_sources(path, reader.table_schema(), columns);
      if (keys.size() % kRowsBetweenStopChecks == 0) context.throw_if_cancelled();
      keys.push_back(key_of_row(reader, sources));
    }
  }
  return keys;
}

}  // namespace sluice::s3
