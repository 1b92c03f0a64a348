// SPDX-License-Identifier: Apache-2.0
#include "json_outline.hpp"

#include <cstddef>
#include <string>
#include <utility>

namespace sluice::http_source {
namespace {

std::string_view trim_space(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n";
  const std::size_t first = text.find_first_not_of(kSpace);
  return first == std::string_view::npos ? std::string_view() : text.substr(first, text.find_last_not_of(kSpace) + 1 - first);
}

// Tracks strings and brackets, one character at a time.
class Nesting {
 public:
  // Returns false if the character is inside a string.
  bool feed(char c) {
    if (in_string_) {
      in_string_ = escaped_ || c != '"';
      escaped_ = !escaped_ && c == '\\';
      return false;
    }
    in_string_ = c == '"';
    if (c == '[' || c == '{') ++depth_;
    if (c == ']' || c == '}') --depth_;
    return true;
  }
  [[nodiscard]] std::ptrdiff_t depth() const { return depth_; }

 private:
  std::ptrdiff_t depth_ = 0;
  bool in_string_ = false;
  bool escaped_ = false;
};

// The elements of an array, or an object's names and values in turn. Returns nothing unless the text is exactly one such container.
std::optional<std::vector<std::string_view>> split_container(std::string_view text, char opening, char closing) {
  if (!text.starts_with(opening) || !text.ends_with(closing)) return std::nullopt;
  std::vector<std::string_view> parts;
  std::size_t start = 1;
  Nesting nesting;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (!nesting.feed(c)) continue;
    const std::ptrdiff_t depth = nesting.depth();
    if (depth == 0 || (depth == 1 && (c == ',' || (c == ':' && opening == '{')))) {
      if (const auto part = trim_space(text.substr(start, at - start)); !part.empty()) parts.push_back(part);
      start = at + 1;
    }
    if (depth == 0) return start == text.size() ? std::optional(std::move(parts)) : std::nullopt;
  }
  return std::nullopt;
}

// A member whose own name has dots takes precedence, as in a parsed document.
std::string_view find_member(std::string_view object, std::string_view path) {
  const auto parts = split_container(object, '{', '}').value_or(std::vector<std::string_view>());
  const auto last_named = [&parts](std::string_view name) {
    const std::string quoted = '"' + std::string(name) + '"';
    std::string_view value;
    for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
      if (parts[i] == quoted) value = parts[i + 1];
    }
    return value;
  };
  const std::string_view member = last_named(path);
  const std::size_t dot = path.find('.');
  return !member.empty() || dot == std::string_view::npos ? member : find_member(last_named(path.substr(0, dot)), path.substr(dot + 1));
}

}  // namespace

std::optional<ArrayOutline> outline_array(std::string_view json, std::string_view path) {
  const std::string_view array = path.empty() ? trim_space(json) : find_member(trim_space(json), path);
  auto elements = split_container(array, '[', ']');
  if (!elements) return std::nullopt;
  return ArrayOutline{array, *std::move(elements)};
}

bool is_unclosed(std::string_view json) {
  Nesting nesting;
  for (const char c : trim_space(json)) {
    if (nesting.feed(c) && nesting.depth() <= 0) return false;
  }
  return nesting.depth() > 0;
}

}  // namespace sluice::http_source
