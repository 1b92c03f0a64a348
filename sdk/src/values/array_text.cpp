// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/array_text.hpp>

#include <algorithm>
#include <array>

namespace sluice::values {

ArrayScanner::ArrayScanner(std::string_view text, char delimiter) : rest_(text), delimiter_(delimiter), has_bounds_(text.starts_with('[')) {
  if (!has_bounds_) return;
  rest_.remove_prefix(std::min(rest_.find_first_not_of("[]:-0123456789"), rest_.size()));
  if (!take('=')) last_ = Token::kInvalid;
}

bool ArrayScanner::take(char mark) {
  if (!rest_.starts_with(mark)) return false;
  rest_.remove_prefix(1);
  return true;
}

ArrayScanner::Token ArrayScanner::next() {
  if (last_ != Token::kEnd && last_ != Token::kInvalid) last_ = scan();
  return last_;
}

ArrayScanner::Token ArrayScanner::scan() {
  if (depth_ == 0 && last_ == Token::kClose) return rest_.empty() ? Token::kEnd : Token::kInvalid;
  // Only the whole array can be empty.
  if (depth_ > 0 && (last_ != Token::kOpen || depth_ == 1) && take('}')) {
    --depth_;
    return Token::kClose;
  }
  if (last_ != Token::kOpen && !take(delimiter_)) return Token::kInvalid;
  if (take('{')) return ++depth_ > kDimensionsMax ? Token::kInvalid : Token::kOpen;
  return depth_ == 0 ? Token::kInvalid : scan_item();
}

ArrayScanner::Token ArrayScanner::scan_item() {
  has_escapes_ = false;
  is_quoted_ = take('"');
  if (!is_quoted_) {
    const std::array stops{delimiter_, '{', '}', '"'};
    item_ = rest_.substr(0, rest_.find_first_of(std::string_view(stops.data(), stops.size())));
    rest_.remove_prefix(item_.size());
    if (item_.empty()) return Token::kInvalid;
    return item_ == "NULL" ? Token::kNull : Token::kItem;
  }
  std::size_t end = 0;
  for (; end < rest_.size() && rest_[end] != '"'; ++end) {
    if (rest_[end] != '\\') continue;
    has_escapes_ = true;
    ++end;
  }
  if (end >= rest_.size()) return Token::kInvalid;
  item_ = rest_.substr(0, end);
  rest_.remove_prefix(end + 1);
  return Token::kItem;
}

std::string_view ArrayScanner::item(std::string& buffer) const {
  if (!has_escapes_) return item_;
  buffer.clear();
  for (std::size_t at = 0; at < item_.size(); ++at) {
    if (item_[at] == '\\') ++at;
    buffer += item_[at];
  }
  return buffer;
}

void append_array_item(std::string_view item, std::string& out) {
  const bool is_null_word = std::ranges::equal(item, std::string_view("null"), [](char a, char b) { return (a | 0x20) == b; });
  if (!item.empty() && !is_null_word && item.find_first_of("{},\"\\ \t\n\r\v\f") == std::string_view::npos) {
    out += item;
    return;
  }
  out += '"';
  for (const char c : item) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  out += '"';
}

}  // namespace sluice::values
