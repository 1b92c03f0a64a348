// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/values.hpp"

#include <sluice/values/array_text.hpp>

#include "connectors/lib/cdc/envelope.hpp"
#include "connectors/lib/debezium/scan.hpp"

namespace sluice::debezium {
namespace {

// Reads a key or value of an hstore. Returns nothing for NULL.
std::optional<std::string> take_item(std::string_view& text) {
  if (take(text, "NULL") || !take(text, "\"")) return std::nullopt;
  std::string item;
  for (; !text.empty() && !take(text, "\""); text.remove_prefix(1)) {
    if (text.size() > 1) take(text, "\\");
    item += text.front();
  }
  return item;
}

Loss append_hstore(cdc::HstoreMode mode, std::string_view text, std::string& out) {
  std::string object;
  JsonWriter json(object, JsonWriter::Text::kUnchecked);
  json.begin_object();
  while (!text.empty()) {
    json.key(take_item(text).value_or(""));
    if (!take(text, "=>")) return Loss::kUnrepresentable;
    if (const auto value = take_item(text)) {
      json.string(*value);
    } else {
      json.null();
    }
    take(text, ", ");
  }
  json.end_object();
  if (mode == cdc::HstoreMode::kMap) {
    out += object;
  } else {
    append_json_string(object, out);
  }
  return Loss::kNone;
}

std::string compact_json(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  bool quoted = false;
  bool escaped = false;
  for (const char c : text) {
    if (c == '"' && !escaped) quoted = !quoted;
    escaped = c == '\\' && !escaped;
    if (quoted || c != ' ') out += c;
  }
  return out;
}

template <typename T>
Loss append_integer(std::string_view text, std::string& out) {
  T value = 0;
  if (!take_number(text, value) || !text.empty()) return Loss::kUnrepresentable;
  cdc::append_number(static_cast<std::int64_t>(value), out);
  return std::in_range<std::int64_t>(value) ? Loss::kNone : Loss::kOverflow;
}

Loss append_widened_float(std::string_view text, std::string& out) {
  float value = 0;
  return take_number(text, value) ? append_real(fmt::to_string(static_cast<double>(value)), out) : Loss::kUnrepresentable;
}

}  // namespace

Loss append_scalar(const Column& column, const Settings& settings, std::string_view text, std::string& out) {
  switch (column.type) {
    case Type::kBool:
      out += text.starts_with('t') || text == "1" ? "true" : "false";
      break;
    case Type::kInt8:
    case Type::kInt16:
    case Type::kInt32:
    case Type::kInt64:
      return append_integer<std::int64_t>(text, out);
    case Type::kUnsigned64:
      if (settings.unsigned_bigints == cdc::UnsignedMode::kLong) return append_integer<std::uint64_t>(text, out);
      return append_decimal(column, cdc::DecimalMode::kPrecise, text, out);
    case Type::kFloat:
    case Type::kDouble:
      return append_real(text, out);
    case Type::kWidenedFloat:
      return append_widened_float(text, out);
    case Type::kDecimal:
    case Type::kVariableDecimal:
    case Type::kMoney:
      return append_decimal(column, settings.decimals, text, out);
    case Type::kText:
    case Type::kUuid:
      append_json_string(text, out);
      break;
    case Type::kCompactJson:
      append_json_string(compact_json(text), out);
      break;
    case Type::kBytes:
      return append_bytes(settings.binary, text, out);
    case Type::kBits:
    case Type::kVaryingBits:
    case Type::kPaddedBits:
      return append_bit_string(column, text, out);
    case Type::kTime:
    case Type::kZonedTime:
      return append_time(column, settings.times, text, out);
    case Type::kDate:
    case Type::kTimestamp:
    case Type::kZonedTimestamp:
      return append_timestamp(column, settings.times, text, out);
    case Type::kInterval:
      return append_interval(settings.intervals, text, out);
    case Type::kHstore:
      return append_hstore(settings.hstores, text, out);
    case Type::kPoint:
    case Type::kMysqlPoint:
    case Type::kMysqlGeometry:
      return append_geometry(column.type, text, out);
  }
  return Loss::kNone;
}

Loss append_value(const Column& column, const Settings& settings, std::string_view text, std::string& out) {
  const auto append_one = [&](std::string_view item) {
    const Loss found = append_scalar(column, settings, item, out);
    // Without a schema, JsonConverter keeps the string.
    return found == Loss::kFloatAsString && !settings.schemas ? Loss::kNone : found;
  };
  if (!column.is_array) return append_one(text);
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(text);
  if (scanner.next() != Token::kOpen) return Loss::kArrayShape;
  Loss loss = scanner.has_bounds() ? Loss::kArrayShape : Loss::kNone;
  const std::size_t array_start = out.size();
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_array();
  std::string buffer;
  for (Token token = scanner.next(); token != Token::kClose; token = scanner.next()) {
    if (token != Token::kItem && token != Token::kNull) {
      out.resize(array_start);
      return Loss::kArrayShape;
    }
    const std::size_t start = json.next_value().size();
    if (token == Token::kItem) loss = std::max(loss, append_one(scanner.item(buffer)));
    if (out.size() == start) out += "null";
  }
  json.end_array();
  return loss;
}

}  // namespace sluice::debezium
