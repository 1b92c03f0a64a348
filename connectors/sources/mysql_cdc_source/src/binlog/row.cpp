// SPDX-License-Identifier: Apache-2.0
#include "binlog/row.hpp"

#include <bit>

#include <fmt/format.h>

#include <sluice/values/addresses.hpp>
#include <sluice/values/bytes.hpp>

#include "binlog/binary_json.hpp"
#include "binlog/compression.hpp"
#include "binlog/value_text.hpp"

namespace sluice::mysql_cdc {
namespace {

void append_temporal(const Column& column, ByteReader& in, std::string& out) {
  const std::uint32_t fraction_bytes = (column.length + 1) / 2;
  const std::uint64_t unit = fraction_bytes == 1 ? 10'000 : fraction_bytes == 2 ? 100 : 1;
  const std::uint64_t second = std::uint64_t{1} << (8 * fraction_bytes);
  const std::uint32_t bytes = fraction_bytes + (column.type == Type::kTime ? 3 : column.type == Type::kTimestamp ? 4 : 5);
  std::uint64_t value = in.big(bytes);
  if (column.type != Type::kTimestamp) {
    const std::uint64_t zero = std::uint64_t{1} << ((8 * bytes) - 1);
    if (value < zero) out += '-';
    value = value < zero ? zero - value : value - zero;
  }
  const bool is_instant = column.type == Type::kTimestamp && value != 0;
  const auto append = is_instant ? append_unix_time : column.type == Type::kTime ? append_packed_time : append_packed_datetime;
  append(value / second, out);
  append_fraction(value % second * unit, column.length, out);
  if (is_instant) out += "+00";
}

// The number 0 is the empty string that the server stores for an invalid ENUM value.
void append_labels(const Column& column, const Encoding& encoding, std::uint64_t value, std::string& out) {
  if (column.is_unnamed) return;
  if ((column.type == Type::kEnum ? value : static_cast<std::uint64_t>(std::bit_width(value))) > column.labels.size())
    throw Undecodable("an ENUM or SET value has no label");
  const auto append = [&](std::size_t index) { encoding.label ? out += encoding.label(index) : out += column.labels[index]; };
  if (column.type == Type::kEnum) {
    if (value != 0) append(value - 1);
    return;
  }
  for (const std::size_t start = out.size(); value != 0; value &= value - 1) {
    out.append(out.size() == start ? "" : ",");
    append(static_cast<std::size_t>(std::countr_zero(value)));
  }
}

void append_string(const Column& column, const Encoding& encoding, std::string_view bytes, std::string& out) {
  std::string copy;
  if (encoding.compressed && !bytes.empty()) bytes = bytes.front() == 0 ? bytes.substr(1) : std::string_view(copy = inflate_mariadb(bytes));
  if (column.type == Type::kBinary || column.type >= Type::kUuid) {
    copy = bytes;
    copy.resize(column.length);  // the log omits the padding
    bytes = copy;
  }
  if (column.holds_bytes()) return values::append_hex(bytes, out += "\\x");
  if (column.type == Type::kJson) return append_binary_json(bytes, out);
  if (column.type == Type::kUuid) return append_uuid(bytes, out);
  if (column.type >= Type::kInet4) return values::append_address(bytes, out);
  encoding.charset->append_utf8(bytes, out);
}

void append_logged_value(const Column& column, const Encoding& encoding, ByteReader& in, std::string& out) {
  const auto append_integer = [&](auto value) {
    const fmt::format_int digits(value);
    out.append(digits.data(), digits.size());
  };
  switch (column.type) {
    case Type::kInteger:
      return column.is_unsigned ? append_integer(in.little(column.length)) : append_integer(in.little_signed(column.length));
    case Type::kDecimal:
      return append_decimal(in, column.length, column.scale, out);
    case Type::kFloat:
      return append_real(static_cast<double>(std::bit_cast<float>(static_cast<std::uint32_t>(in.little(4)))), /*is_float=*/true, out);
    case Type::kDouble:
      return append_real(std::bit_cast<double>(in.little(8)), /*is_float=*/false, out);
    case Type::kBit:
      return append_bits(in.big((column.length + 7) / 8), column.length, out);
    case Type::kYear: {
      const int year = in.byte();
      return append_integer(year == 0 ? 0 : year + 1900);
    }
    case Type::kDate: {
      const std::uint64_t date = in.little(3);
      return append_date(date / 32 / 16, date / 32 % 16, date % 32, out);
    }
    case Type::kTime:
    case Type::kDateTime:
    case Type::kTimestamp:
      return append_temporal(column, in, out);
    case Type::kEnum:
    case Type::kSet:
      return append_labels(column, encoding, in.little(encoding.width), out);
    default:
      return append_string(column, encoding, in.take(in.little(encoding.width)), out);
  }
}

}  // namespace

void Row::assign(const cdc::Tuple& values) {
  clear();
  for (const cdc::Cell& cell : values) {
    text_ += cell.text;
    end_value(cell.kind == cdc::Cell::Kind::kNull);
  }
}

cdc::Cell Row::operator[](std::size_t index) const {
  if (ends_[index] % 2 == 1) return {};
  const std::size_t start = index == 0 ? 0 : ends_[index - 1] / 2;
  return {.kind = cdc::Cell::Kind::kText, .text = std::string_view(text_).substr(start, (ends_[index] / 2) - start)};
}

void Row::read(cdc::Tuple& values) const {
  values.resize(ends_.size());
  for (std::size_t i = 0; i < values.size(); ++i) values[i] = (*this)[i];
}

void decode_row(const TableMap& table, ByteReader& in, Row& row) {
  row.clear();
  const std::string_view nulls = in.take((table.columns.size() + 7) / 8);
  for (std::size_t i = 0; i < table.columns.size(); ++i) {
    const bool is_null = bit_at(nulls, i);
    if (!is_null) append_logged_value(table.columns[i], table.encodings[i], in, row.buffer());
    row.end_value(is_null);
  }
}

}  // namespace sluice::mysql_cdc
