// SPDX-License-Identifier: Apache-2.0
#include "msgpack.hpp"

namespace sluice::forward_source {
namespace {

using Kind = Token::Kind;

// What a token's first byte says.
struct Layout {
  Kind kind;
  std::size_t number_bytes = 0;  // of the value or length that follows
  std::uint64_t number = 0;      // if none follows
};

Layout layout_of(unsigned first) {
  const auto width = [first](unsigned base) { return std::size_t{1} << (first - base); };
  if (first < 0x80) return {Kind::kUnsigned, 0, first};
  if (first < 0x90) return {Kind::kMap, 0, first - 0x80};
  if (first < 0xa0) return {Kind::kArray, 0, first - 0x90};
  if (first < 0xc0) return {Kind::kBytes, 0, first - 0xa0};
  if (first == 0xc0) return {Kind::kNil};
  if (first == 0xc1) throw ValueError("the byte 0xc1 is not MessagePack");
  if (first < 0xc4) return {Kind::kBool, 0, first - 0xc2};
  if (first < 0xc7) return {Kind::kBytes, width(0xc4)};
  if (first < 0xca) return {Kind::kExtension, width(0xc7)};
  if (first == 0xca) return {Kind::kFloat, 4};
  if (first == 0xcb) return {Kind::kDouble, 8};
  if (first < 0xd0) return {Kind::kUnsigned, width(0xcc)};
  if (first < 0xd4) return {Kind::kSigned, width(0xd0)};
  if (first < 0xd9) return {Kind::kExtension, 0, width(0xd4)};
  if (first < 0xdc) return {Kind::kBytes, width(0xd9)};
  if (first < 0xde) return {Kind::kArray, 2 * width(0xdc)};
  if (first < 0xe0) return {Kind::kMap, 2 * width(0xde)};
  return {Kind::kSigned, 0, std::uint64_t{first} - 0x100};
}

[[gnu::noinline]] bool read_any_token(std::string_view& input, Token& token) {
  const Layout layout = layout_of(static_cast<unsigned char>(input.front()));
  const bool is_extension = layout.kind == Kind::kExtension;
  std::size_t size = 1 + layout.number_bytes + (is_extension ? 1 : 0);
  if (input.size() < size) return false;
  token = {.kind = layout.kind, .number = layout.number | big_endian(input.substr(1, layout.number_bytes))};
  if (layout.kind == Kind::kSigned && layout.number_bytes > 0) {
    const std::uint64_t sign = std::uint64_t{1} << (8 * layout.number_bytes - 1);
    token.number = (token.number ^ sign) - sign;
  }
  if (is_extension) token.extension = static_cast<std::int8_t>(input[size - 1]);
  if (is_extension || layout.kind == Kind::kBytes) {
    if (input.size() - size < token.number) return false;
    token.bytes = input.substr(size, token.number);
    size += token.bytes.size();
  }
  input.remove_prefix(size);
  return true;
}

// Returns false if the token is incomplete. Most tokens are short strings, whose path is small enough to be inlined.
inline bool read_token(std::string_view& input, Token& token) {
  if (input.empty()) return false;
  const std::size_t size = static_cast<unsigned char>(input.front()) ^ 0xa0U;
  if (size >= 32 || size >= input.size()) return read_any_token(input, token);
  token = {.kind = Kind::kBytes, .number = size, .bytes = input.substr(1, size)};
  input.remove_prefix(1 + size);
  return true;
}

[[noreturn]] void throw_incomplete() {
  throw ValueError("a MessagePack value is incomplete");
}

}  // namespace

std::uint64_t big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8U | static_cast<unsigned char>(byte);
  return number;
}

std::optional<Token> try_token(std::string_view& input) {
  std::optional<Token> token(std::in_place);
  if (!read_token(input, *token)) token.reset();
  return token;
}

Token take_token(std::string_view& input) {
  Token token;
  if (!read_token(input, token)) throw_incomplete();
  return token;
}

std::string_view take_value(std::string_view& input) {
  const std::string_view start = input;
  for (std::uint64_t missing = 1; missing > 0; --missing) missing += take_token(input).children();
  return start.substr(0, start.size() - input.size());
}

}  // namespace sluice::forward_source
