// SPDX-License-Identifier: Apache-2.0
#include "record_shaper.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>
#include <stdexcept>

#include <sluice/change/table.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/time/time_parser.hpp>

namespace sluice::detail {
namespace {

constexpr const char* kShapeCode = "record.invalid_payload";

[[noreturn]] void throw_invalid_shape(const std::string& why) {
  throw FatalError("plugin.contract", "the source's declaration of its records is invalid: " + why,
                   {.hint = "correct Descriptor::records; see <sluice/record_shape.hpp>"});
}

std::vector<std::string> split_key_fields(std::string_view list) {
  std::vector<std::string> fields;
  for (std::size_t begin = 0; !list.empty() && begin <= list.size();) {
    const std::string_view field = list.substr(begin, list.find(',', begin) - begin);
    const std::size_t first = field.find_first_not_of(' ');
    if (first == std::string_view::npos) throw_invalid_shape("`key` has an empty name");
    fields.emplace_back(field.substr(first, field.find_last_not_of(' ') + 1 - first));
    begin += field.size() + 1;
  }
  return fields;
}

std::string describe_shape(std::string_view columns, const std::vector<std::string>& key) {
  TableSchema table;
  try {
    if (!columns.empty()) table = table_of(parse_type("struct<" + std::string(columns) + '>'));
  } catch (const std::invalid_argument& error) {
    throw_invalid_shape(std::string("`columns`: ") + error.what());
  }
  for (std::size_t i = 0; i < key.size(); ++i) {
    auto column = std::ranges::find(table.columns, key[i], &TableColumn::name);
    if (column == table.columns.end()) {
      column = table.columns.insert(table.columns.begin() + static_cast<std::ptrdiff_t>(i), TableColumn{.name = key[i]});
    }
    column->key = true;
    column->key_position = static_cast<int>(i) + 1;
  }
  return table.columns.empty() ? "" : format_table_schema(table);
}

// The unit is the one that gives a time before the year 5138.
std::optional<std::int64_t> epoch_number_to_us(JsonValue number) {
  const std::string_view text = number.text();
  double value = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc() || std::abs(value) >= 9e18) return std::nullopt;
  const std::optional<std::int64_t> whole = number.as_int64();
  if (std::abs(value) >= 1e17) return whole.value_or(static_cast<std::int64_t>(value)) / 1000;
  const std::int64_t factor = std::abs(value) < 1e11 ? 1'000'000 : std::abs(value) < 1e14 ? 1000 : 1;
  return whole ? *whole * factor : std::llround(value * static_cast<double>(factor));
}

std::optional<std::int64_t> event_time_of(JsonValue value) {
  if (value.kind() == JsonKind::kNumber) return epoch_number_to_us(value);
  for (const char* rest : {"", "Z", "T00:00:00Z"}) {
    if (const auto time = parse_rfc3339_time(std::string(value.text()) + rest))
      return (time->seconds * 1'000'000) + (time->nanoseconds / 1000);
  }
  return std::nullopt;
}

// A member's own name may have dots too.
JsonValue field_at_path(JsonValue object, std::string_view path) {
  const std::size_t dot = path.find('.');
  if (object[path].exists() || dot == std::string_view::npos) return object[path];
  return field_at_path(object[path.substr(0, dot)], path.substr(dot + 1));
}

}  // namespace

RecordShaper::RecordShaper(const RecordShape& shape)
    : is_row_(shape.kind == RecordKind::kRows),
      key_fields_(split_key_fields(shape.key)),
      time_field_(shape.time),
      description_(describe_shape(shape.columns, is_row_ ? key_fields_ : std::vector<std::string>())) {
  if (!is_row_ && shape.kind != RecordKind::kObjects) throw_invalid_shape("`key`, `time` and `columns` need the kind kObjects or kRows");
}

SourceRecord RecordShaper::complete(SourceRecord record) {
  if (record.payload) {
    const JsonValue object = document_.parse(*record.payload);
    if (object.kind() != JsonKind::kObject) throw RecordError(kShapeCode, "the item is not a JSON object");
    record.format = Format::kJson;
    if (!key_fields_.empty()) {
      read_key(object);
      if (!record.key) record.key = key_;
    }
    const JsonValue time = time_field_.empty() || record.origin_timestamp_us != 0 ? JsonValue() : field_at_path(object, time_field_);
    if (time.exists() && !time.is_null()) {
      const std::optional<std::int64_t> time_us = event_time_of(time);
      if (!time_us)
        throw RecordError(kShapeCode, "the time field \"" + time_field_ + "\" is neither RFC 3339 text nor a number since 1970");
      record.origin_timestamp_us = std::max<std::int64_t>(*time_us, 0);
    }
  }
  const auto is_description = [](const Header& header) { return header.name() == cdc::kTableSchemaHeader; };
  headers_.assign(record.headers.begin(), record.headers.end());
  if (!description_.empty() && std::ranges::none_of(headers_, is_description)) headers_.emplace_back(cdc::kTableSchemaHeader, description_);
  if (is_row_ && !key_fields_.empty()) headers_.emplace_back(cdc::kWholeRowHeader, "true");
  record.headers = headers_;
  return record;
}

// The key of one field is its text, and that of several is a JSON object.
void RecordShaper::read_key(JsonValue object) {
  key_.clear();
  JsonWriter json(key_);
  if (key_fields_.size() > 1) json.begin_object();
  for (const std::string& field : key_fields_) {
    const JsonValue value = object[field];
    if (value.kind() != JsonKind::kString && value.text().empty()) {
      throw RecordError(kShapeCode, "the key field \"" + field + "\" is missing, null, an object or an array");
    }
    if (key_fields_.size() > 1) {
      json.key(field).value(value);
    } else {
      key_ = value.text();
    }
  }
  if (key_fields_.size() > 1) json.end_object();
}

}  // namespace sluice::detail
