// SPDX-License-Identifier: Apache-2.0
#include <bit>

#include <fmt/format.h>
#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/debezium/scan.hpp"
#include "connectors/lib/debezium/values.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::debezium {
namespace {

// MySQL stores a geometry as its SRID and then its well-known binary form.
constexpr std::size_t kSridBytes = 4;
constexpr std::string_view kPointStart("\0\0\0\0\1\1\0\0\0", 9);

std::uint64_t little_endian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) value |= std::uint64_t{static_cast<std::uint8_t>(bytes[i])} << (8 * i);
  return value;
}

// Converts "(x,y)" to MySQL's form. Empty for other text.
std::string stored_point(std::string_view text) {
  std::string bytes(kPointStart);
  for (const std::string_view mark : {"(", ","}) {
    double coordinate = 0;
    if (!take(text, mark) || !take_number(text, coordinate)) return "";
    for (unsigned shift = 0; shift < 64; shift += 8) bytes += static_cast<char>(std::bit_cast<std::uint64_t>(coordinate) >> shift);
  }
  return bytes;
}

}  // namespace

void append_base64(std::string_view bytes, std::string& out) {
  out.append("\"").append(base64_encode(bytes)).push_back('"');
}

Loss append_bytes(cdc::BinaryMode mode, std::string_view text, std::string& out) {
  if (!take(text, "\\x")) return Loss::kUnrepresentable;
  const auto start = std::ssize(out);
  if (mode == cdc::BinaryMode::kHex) {
    append_json_string(text, out);
  } else {
    append_base64(sql::bytes_of_hex(text), out);
  }
  if (mode == cdc::BinaryMode::kBase64UrlSafe) {
    std::replace(out.begin() + start, out.end(), '+', '-');
    std::replace(out.begin() + start, out.end(), '/', '_');
  }
  return Loss::kNone;
}

// The bits become a little-endian number.
Loss append_bit_string(const Column& column, std::string_view text, std::string& out) {
  std::string bytes((text.size() + 7) / 8, '\0');
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[text.size() - 1 - i] == '1') bytes[i / 8] = static_cast<char>(static_cast<std::uint8_t>(bytes[i / 8]) | (1U << (i % 8)));
  }
  if (column.type != Type::kPaddedBits) bytes.erase(bytes.find_last_not_of('\0') + 1);
  append_base64(bytes, out);
  // Consumers pad the number to the column's limit, or not at all.
  const bool keeps_length = text.starts_with('1') && (column.precision == INT32_MAX || std::ssize(text) == column.precision);
  return column.type == Type::kVaryingBits && !keeps_length ? Loss::kBitLength : Loss::kNone;
}

Loss append_geometry(Type type, std::string_view text, std::string& out) {
  const std::string stored = take(text, "\\x") ? sql::bytes_of_hex(text) : stored_point(text);
  const std::string_view bytes = stored;
  const bool is_point = type != Type::kMysqlGeometry;
  if (is_point ? bytes.size() != kPointStart.size() + (2 * sizeof(double)) : bytes.size() < kSridBytes) return Loss::kUnrepresentable;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (std::size_t i = 0; is_point && i < 2; ++i) {
    const std::uint64_t bits = little_endian(bytes.substr(kPointStart.size() + (i * sizeof(double)), sizeof(double)));
    append_real(fmt::to_string(std::bit_cast<double>(bits)), json.raw_key(i == 0 ? R"("x")" : R"("y")").next_value());
  }
  append_base64(bytes.substr(kSridBytes), json.raw_key(R"("wkb")").next_value());
  json.raw_key(R"("srid")");
  if (const auto srid = static_cast<std::int32_t>(little_endian(bytes.substr(0, kSridBytes))); srid != 0) {
    json.number(srid);
  } else {
    json.null();
  }
  if (!is_point) json.raw_key(R"("extensions")").null();
  json.end_object();
  return Loss::kNone;
}

}  // namespace sluice::debezium
