// SPDX-License-Identifier: Apache-2.0
#include "wire.hpp"

#include <sluice/outcome.hpp>

namespace sluice::otlp {
namespace {

std::string_view take_bytes(std::string_view& input, std::uint64_t count) {
  if (count > input.size()) throw_invalid("the Protobuf message is truncated");
  const std::string_view taken = input.substr(0, count);
  input.remove_prefix(count);
  return taken;
}

[[gnu::noinline]] std::uint64_t read_long_varint(std::string_view& input) {
  std::uint64_t value = 0;
  for (unsigned shift = 0; shift < 64; shift += 7) {
    const std::uint64_t byte = static_cast<unsigned char>(take_bytes(input, 1).front());
    value |= (byte & 0x7F) << shift;
    if (byte < 0x80) return value;
  }
  throw_invalid("a Protobuf varint is longer than 10 bytes");
}

// Most tags and lengths have one byte.
inline std::uint64_t read_varint(std::string_view& input) {
  if (input.empty() || static_cast<unsigned char>(input.front()) >= 0x80) return read_long_varint(input);
  return static_cast<unsigned char>(take_bytes(input, 1).front());
}

void write_varint(std::uint64_t value, std::string& out) {
  for (; value >= 0x80; value >>= 7) out += static_cast<char>(value | 0x80);
  out += static_cast<char>(value);
}

unsigned width_of(WireType fixed) {
  return fixed == WireType::kFixed32 ? 4 : 8;
}

}  // namespace

void throw_invalid(std::string_view reason) {
  throw RecordError("record.invalid_payload", std::string(reason));
}

std::uint64_t read_scalar(WireType type, std::string_view& input) {
  if (type == WireType::kVarint || type == WireType::kBytes) return read_varint(input);
  const std::string_view bytes = take_bytes(input, width_of(type));
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) bits |= std::uint64_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
  return bits;
}

WireField read_field(std::string_view& input) {
  const std::uint64_t tag = read_varint(input);
  const std::uint64_t type = tag & 7;
  if (tag < 8 || tag > UINT32_MAX || (type > 2 && type != 5)) throw_invalid("a Protobuf field has an invalid tag");
  WireField field{.number = static_cast<std::uint32_t>(tag >> 3), .type = static_cast<WireType>(type)};
  field.bits = field.type == WireType::kBytes ? read_varint(input) : read_scalar(field.type, input);
  if (field.type == WireType::kBytes) field.bytes = take_bytes(input, field.bits);
  return field;
}

WireField last_field(std::string_view message, std::uint32_t number) {
  WireField last;
  while (!message.empty()) {
    if (const WireField field = read_field(message); field.number == number) last = field;
  }
  return last;
}

void write_scalar(WireType type, std::uint64_t bits, std::string& out) {
  if (type == WireType::kVarint || type == WireType::kBytes) return write_varint(bits, out);
  for (unsigned i = 0; i < width_of(type); ++i) out += static_cast<char>(bits >> (8 * i));
}

void write_field(std::uint32_t number, WireType type, std::uint64_t bits, std::string& out) {
  write_varint((std::uint64_t{number} << 3) | static_cast<unsigned>(type), out);
  write_scalar(type, bits, out);
}

void write_field(std::uint32_t number, std::string_view bytes, std::string& out) {
  write_field(number, WireType::kBytes, bytes.size(), out);
  out += bytes;
}

std::size_t begin_field(std::uint32_t number, std::string& out) {
  write_field(number, {}, out);
  return out.size();
}

void end_field(std::size_t start, std::string& out) {
  std::string length;
  write_varint(out.size() - start, length);
  out.replace(start - 1, 1, length);
}

}  // namespace sluice::otlp
