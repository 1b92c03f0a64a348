// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/value.hpp>

#include <array>
#include <charconv>
#include <cmath>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/times.hpp>

namespace sluice::values {
namespace {

template <typename Number>
void append_shortest(Number number, std::string& out) {
  std::array<char, 32> buffer{};
  out.append(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), number).ptr);
}

void append_real_json(const Value& value, std::string& out) {
  if (std::isnan(value.real)) return append_json_string("NaN", out);
  if (std::isinf(value.real)) return append_json_string(value.real < 0 ? "-Infinity" : "Infinity", out);
  value.kind == TypeKind::kFloat ? append_shortest(static_cast<float>(value.real), out) : append_shortest(value.real, out);
}

void append_moment_json(const Value& value, std::string& out) {
  out += '"';
  if (value.kind == TypeKind::kDate) {
    append_date(value.integer, out);
  } else {
    value.kind == TypeKind::kTime ? append_time(value.integer, value.scale, out) : append_timestamp(value.integer, value.scale, false, out);
    if (value.scale > 0) out.erase(out.find_last_not_of('0') + 1);
    if (out.ends_with('.')) out.pop_back();
    if (value.kind == TypeKind::kTimestampTz && !out.ends_with("infinity")) out += 'Z';
  }
  out += '"';
}

void append_items_json(const Value& value, JsonStyle style, std::string& out) {
  const bool is_list = value.kind == TypeKind::kList;
  out += is_list ? '[' : '{';
  for (const Value& item : value.items()) {
    if (&item != value.items().data()) out += ',';
    if (!is_list) {
      append_json_string(item.name, out);
      out += ':';
    }
    append_json(item, style, out);
  }
  out += is_list ? ']' : '}';
}

}  // namespace

Value& Value::add_item() {
  if (count_ == items_.size()) items_.emplace_back();
  Value& item = items_[count_++];
  item.reset();
  return item;
}

void append_json(const Value& value, JsonStyle style, std::string& out) {
  using enum TypeKind;
  switch (value.kind) {
    case kUnknown:
      out += "null";
      return;
    case kBool:
      out += value.integer != 0 ? "true" : "false";
      return;
    case kInt16:
    case kInt32:
    case kInt64:
      return append_shortest(value.integer, out);
    case kFloat:
    case kDouble:
      return append_real_json(value, out);
    case kDecimal:
    case kJson:
      if (style == JsonStyle::kEvent || is_non_finite(value.text)) return append_json_string(value.text, out);
      out += value.text;
      return;
    case kBinary:
      if (style == JsonStyle::kNative) return append_json_string(base64_encode(value.text), out);
      append_hex(value.text, out += R"("\\x)");
      out += '"';
      return;
    case kDate:
    case kTime:
    case kTimestamp:
    case kTimestampTz:
      return append_moment_json(value, out);
    case kList:
    case kMap:
    case kStruct:
      return append_items_json(value, style, out);
    default:
      append_json_string(value.text, out);
  }
}

}  // namespace sluice::values
