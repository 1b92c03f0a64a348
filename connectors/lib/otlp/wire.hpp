// SPDX-License-Identifier: Apache-2.0
// Protobuf's wire format. Pure. [any thread]
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::otlp {

enum class WireType : std::uint8_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };

struct WireField {
  std::uint32_t number = 0;
  WireType type = WireType::kVarint;
  std::uint64_t bits = 0;    // unless the type is kBytes
  std::string_view bytes{};  // if it is
};

// Throws RecordError.
[[noreturn]] void throw_invalid(std::string_view reason);

// Both remove what they read from the front of `input`, and throw RecordError if it is malformed.
[[nodiscard]] WireField read_field(std::string_view& input);
[[nodiscard]] std::uint64_t read_scalar(WireType type, std::string_view& input);

// The last field with this number, or an empty one. Throws RecordError.
[[nodiscard]] WireField last_field(std::string_view message, std::uint32_t number);

void write_scalar(WireType type, std::uint64_t bits, std::string& out);
void write_field(std::uint32_t number, WireType type, std::uint64_t bits, std::string& out);
void write_field(std::uint32_t number, std::string_view bytes, std::string& out);

// Starts a field whose content the caller appends to `out`. Pass the result to end_field, in reverse order for nested fields.
[[nodiscard]] std::size_t begin_field(std::uint32_t number, std::string& out);
void end_field(std::size_t start, std::string& out);

}  // namespace sluice::otlp
