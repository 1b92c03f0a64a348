// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <sluice/change/type.hpp>

namespace sluice::values {

// A decoded value. Reuse one for a whole column: it keeps its buffers, so decoding stops allocating once they have grown.
class Value {
 public:
  TypeKind kind = TypeKind::kUnknown;  // kUnknown is null
  std::int64_t integer = 0;            // a boolean, an integer, or the count of a date, time or timestamp as in times.hpp
  int scale = 0;                       // the fraction digits of that count
  double real = 0;
  // A string, bytes, a UUID in lower case or JSON text. For a decimal it is NaN, Infinity, -Infinity or digits without an exponent, and has
  // exactly the column's fraction digits if the column has a precision.
  std::string text;
  std::string name;  // of a member of a map or struct

  [[nodiscard]] bool is_null() const { return kind == TypeKind::kUnknown; }
  // The items of a list, or the members of a map or struct. A struct has all of its type's members, in their order.
  [[nodiscard]] std::span<const Value> items() const { return {items_.data(), count_}; }
  [[nodiscard]] std::span<Value> items() { return {items_.data(), count_}; }

  // Makes the value null, or an empty value of this kind. Keeps its name.
  void reset(TypeKind new_kind = TypeKind::kUnknown) {
    kind = new_kind;
    text.clear();
    count_ = 0;
  }
  // Appends a null item. The reference is valid until the next call.
  Value& add_item();

 private:
  std::vector<Value> items_;
  std::size_t count_ = 0;
};

enum class JsonStyle : std::uint8_t {
  kNative,  // decimals are numbers, bytes are base64, and JSON is inline
  kEvent,   // as a database source writes scalars: decimals and JSON are strings, and bytes are \x and hexadecimal digits
};

// Writes times in ISO 8601 without trailing zeros, and a number that is not finite as a string.
void append_json(const Value& value, JsonStyle style, std::string& out);

}  // namespace sluice::values
