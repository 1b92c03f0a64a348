// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::values {

// Reads PostgreSQL's text of an array, such as {{1,NULL},{"a b",c}}, one token at a time. It does not allocate.
class ArrayScanner {
 public:
  enum class Token : std::uint8_t { kOpen, kClose, kNull, kItem, kEnd, kInvalid };
  static constexpr int kDimensionsMax = 6;

  explicit ArrayScanner(std::string_view text, char delimiter = ',');

  // The first token is kOpen or kInvalid. After kEnd or kInvalid, every call returns the same.
  [[nodiscard]] Token next();
  // The text of the last kItem. It points into `buffer` if the item has escapes.
  [[nodiscard]] std::string_view item(std::string& buffer) const;
  [[nodiscard]] bool is_quoted() const { return is_quoted_; }
  // The number of open braces.
  [[nodiscard]] int depth() const { return depth_; }
  // True if the text begins with bounds, such as [0:1]=. The tokens omit them.
  [[nodiscard]] bool has_bounds() const { return has_bounds_; }

 private:
  [[nodiscard]] Token scan();
  [[nodiscard]] Token scan_item();
  bool take(char mark);

  std::string_view rest_;
  std::string_view item_;
  char delimiter_;
  int depth_ = 0;
  Token last_ = Token::kOpen;
  bool has_bounds_;
  bool is_quoted_ = false;
  bool has_escapes_ = false;
};

// Appends one item of an array, with the quotes and escapes that PostgreSQL would write.
void append_array_item(std::string_view item, std::string& out);

}  // namespace sluice::values
