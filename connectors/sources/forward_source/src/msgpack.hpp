// SPDX-License-Identifier: Apache-2.0
// Reads MessagePack in place, one token at a time, so that no declared length causes an allocation.
#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace sluice::forward_source {

// The bytes are not MessagePack, or a value has no JSON form.
class ValueError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// A scalar, or the head of an array or map.
struct Token {
  enum class Kind : std::uint8_t { kNil, kBool, kUnsigned, kSigned, kFloat, kDouble, kBytes, kExtension, kArray, kMap };

  Kind kind = Kind::kNil;
  std::int8_t extension = 0;
  std::uint64_t number = 0;  // the value's bits, or the count of items or pairs
  std::string_view bytes{};  // of a string, a binary value or an extension

  // The values that follow as its content.
  [[nodiscard]] std::uint64_t children() const { return kind == Kind::kMap ? 2 * number : (kind == Kind::kArray ? number : 0); }
};

[[nodiscard]] std::uint64_t big_endian(std::string_view bytes);

// Removes the first token from `input`. Returns nothing, and leaves `input` as it is, if the token is incomplete. Throws ValueError.
[[nodiscard]] std::optional<Token> try_token(std::string_view& input);
// Also throws if the token is incomplete.
[[nodiscard]] Token take_token(std::string_view& input);
// Removes the first value with its content, and returns its bytes. Throws ValueError.
std::string_view take_value(std::string_view& input);

}  // namespace sluice::forward_source
