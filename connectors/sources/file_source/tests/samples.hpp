// SPDX-License-Identifier: Apache-2.0
// Builds the content of test files.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::file_source {

inline constexpr std::string_view kSampleSync = "0123456789abcde\n";

inline std::string avro_long(std::uint64_t number) {
  std::string out;
  for (number *= 2; number >= 0x80; number >>= 7) out += static_cast<char>(number | 0x80);
  return out + static_cast<char>(number);
}

inline std::string avro_bytes(std::string_view bytes) {
  return avro_long(bytes.size()).append(bytes);
}

// The data are longs.
inline std::string avro_header(std::string_view codec = "null") {
  return "Obj\x01" + avro_long(2) + avro_bytes("avro.codec") + avro_bytes(codec) + avro_bytes("avro.schema") + avro_bytes("\"long\"") +
         avro_long(0).append(kSampleSync);
}

inline std::string avro_block(const std::vector<std::uint64_t>& numbers) {
  std::string data;
  for (const std::uint64_t number : numbers) data += avro_long(number);
  return avro_long(numbers.size()) + avro_bytes(data).append(kSampleSync);
}

// `rest` is "stdout F text".
inline std::string cri(std::string_view rest, char second = '0') {
  return std::string("2024-03-01T12:00:0") + second + ".1Z " + std::string(rest);
}

inline std::string docker(std::string_view log, std::string_view stream = "stdout") {
  return R"({"log":")" + std::string(log) + R"(","stream":")" + std::string(stream) + R"(","time":"2024-03-01T12:00:00.1Z"})";
}

inline std::string text_of(const std::vector<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines) text += line + '\n';
  return text;
}

}  // namespace sluice::file_source
