// SPDX-License-Identifier: Apache-2.0
#include "event_values.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/calendar.hpp>
#include <sluice/values/numbers.hpp>

#include "sha256.hpp"

namespace sluice::compare {
namespace {

// It keeps common_form from comparing JSON by its text.
constexpr std::string_view kEventTypePrefix = "event value of ";
constexpr std::int64_t kPaddedKeyBytesMax = 1 << 16;

// Returns nothing unless `text` is \x and pairs of hexadecimal digits.
std::optional<std::string> decode_event_bytes(std::string_view text) {
  std::string bytes;
  if (!text.starts_with("\\x") || !values::decode_hex(text.substr(2), bytes)) return std::nullopt;
  return bytes;
}

std::size_t digits_after_point(std::string_view text) {
  const std::size_t point = text.find('.');
  if (point == std::string_view::npos) return 0;
  return std::min(text.find_first_not_of("0123456789", point + 1), text.size()) - point - 1;
}

void pad_fraction_like(std::string_view sample, std::string& text) {
  const std::size_t wanted = digits_after_point(sample);
  const std::size_t present = digits_after_point(text);
  if (wanted > present) text.append(present == 0 ? "." : "").append(wanted - present, '0');
}

std::string spell_event_time(const Column& column, std::string text, std::string_view sample) {
  const std::string_view type = std::string_view(column.type).substr(std::min(kEventTypePrefix.size(), column.type.size()));
  const bool is_mysql = type.starts_with(cdc::kMysqlTypePrefix);
  if (text == "-infinity" && is_mysql) text = "0000-00-00";
  if (text.ends_with("infinity")) return text;
  if (type.find("timestamp") != std::string_view::npos || type.find("datetime") != std::string_view::npos) {
    if (text.find(':') == std::string::npos) text += " 00:00:00";
    std::ranges::replace(text, ' ', 'T');
  }
  if (is_mysql) pad_fraction_like(sample, text);
  return sample.ends_with('Z') ? text + 'Z' : text;
}

bool is_json_number(std::string_view text) {
  return values::split_number(text, values::NumberSyntax::kJson).has_value();
}

}  // namespace

Column event_column(const Column& source) {
  Column column{.name = source.name, .form = source.form, .type = std::string(kEventTypePrefix) + source.type};
  const bool is_bit_string = source.type.starts_with(std::string(cdc::kMysqlTypePrefix) + "bit");
  if (source.form == Form::kPadded || source.type.ends_with("[]") || source.type == "money" || is_bit_string) column.form = Form::kText;
  // Each value of such a key has a scale of its own, so its canonical text finds no row. Another numeric form tells common_form that.
  if (source.key && source.type == "numeric") column.form = Form::kDouble;
  return column;
}

std::string_view compared_text(const Column& column, JsonValue value, std::string& buffer) {
  std::string_view text = value.text();
  if (value.kind() == JsonKind::kArray || value.kind() == JsonKind::kObject) {
    buffer.clear();
    value.append_json(buffer);
    text = buffer;
  }
  if (column.form == Form::kPadded) text = text.substr(0, text.find_last_not_of(' ') + 1);
  if (column.key || text.size() < kLongValueBytes) return text;
  if (column.form == Form::kText || column.form == Form::kPadded) return buffer = sha256_hex(text);
  const auto bytes = column.form == Form::kBytes ? decode_event_bytes(text) : std::nullopt;
  if (bytes && bytes->size() >= kLongValueBytes) return buffer = sha256_hex(*bytes);
  return text;
}

void append_event_value(const Column& column, std::string_view canonical, JsonValue sample, std::string& out) {
  std::string text(canonical);
  if (column.form == Form::kBool && (text == "0" || text == "1") && sample.kind() != JsonKind::kNumber) {
    const bool is_set = text == "1";
    if (sample.kind() == JsonKind::kString) return append_json_string(is_set ? "t" : "f", out);
    out += is_set ? "true" : "false";
    return;
  }
  if (column.form == Form::kTime) text = spell_event_time(column, std::move(text), sample.text());
  if (column.form == Form::kNumber && is_json_number(text)) pad_fraction_like(sample.text(), text);
  if (sample.kind() == JsonKind::kNumber && is_json_number(text)) {
    out += text;
  } else {
    append_json_string(text, out);
  }
}

void add_padding(const Column& column, int length, std::string& text) {
  if (column.form != Form::kPadded) return;
  const std::string_view digits = std::string_view(column.type).substr(column.type.rfind('(') + 1);
  const std::int64_t wanted = values::parse_integer(digits.substr(0, digits.find(')'))).value_or(length);
  const auto starts_character = [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U; };
  const std::int64_t missing = std::min(wanted, kPaddedKeyBytesMax) - std::ranges::count_if(text, starts_character);
  if (missing > 0) text.append(static_cast<std::size_t>(missing), ' ');
}

ArrayJson::ArrayJson(const Type& type) : storage_(values::Storage::of(type)) {
  storage_.nests = true;
  storage_.children.at(0).precision = 0;  // PostgreSQL's decimals can be NaN
  if (type.children.at(0).notation) storage_.children[0] = {};
}

std::string_view ArrayJson::of(JsonValue array) {
  text_.clear();
  if (decoder_.decode(array, storage_, /*has_database_text=*/true, value_) == values::Fit::kReplaced) {
    array.append_json(text_);
  } else {
    append(value_);
  }
  return text_;
}

void ArrayJson::append(const values::Value& value) {
  if (value.kind == TypeKind::kList) {
    text_ += '[';
    for (const values::Value& item : value.items()) {
      if (&item != value.items().data()) text_ += ',';
      append(item);
    }
    text_ += ']';
    return;
  }
  const std::size_t start = text_.size() + 1;  // after the quote
  values::append_json(value, value.kind == TypeKind::kBinary ? values::JsonStyle::kEvent : values::JsonStyle::kNative, text_);
  if (value.kind < TypeKind::kDate || value.kind == TypeKind::kTime || text_.ends_with("infinity\"")) return;
  if (value.kind == TypeKind::kTimestampTz) text_.replace(text_.size() - 2, 1, "+00:00");
  text_.pop_back();
  values::use_database_year(text_, start);
  text_ += '"';
}

}  // namespace sluice::compare
