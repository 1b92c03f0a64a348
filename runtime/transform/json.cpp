// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <sluice/base64.hpp>
#include <sluice/utf8.hpp>

#include "core/base/bytes.hpp"
#include "core/entry/limits.hpp"

namespace sluice::transform {
namespace {

constexpr std::string_view kJsonEscapeLetters = "\"\\bfnrt/";
constexpr std::string_view kJsonEscapedBytes = "\"\\\b\f\n\r\t/";

// Returns the position of the first quote, backslash or control character from `at`, or the size of the text.
std::size_t skip_plain(std::string_view text, std::size_t at) {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  for (; at + 8 <= text.size(); at += 8) {
    const auto word = load_le<std::uint64_t>(as_bytes(text).data() + at);
    // A subtraction borrows, and so sets the high bit, at the first byte that is smaller than its operand.
    const std::uint64_t borrows = (word - kOnes * ' ') | ((word ^ (kOnes * '"')) - kOnes) | ((word ^ (kOnes * '\\')) - kOnes);
    if (const std::uint64_t hits = borrows & ~word & (kOnes * 0x80); hits != 0) return at + std::countr_zero(hits) / 8;
  }
  while (at < text.size() && text[at] != '"' && text[at] != '\\' && static_cast<unsigned char>(text[at]) >= ' ') ++at;
  return at;
}

// The length of the JSON number that starts the text; 0 if there is none.
std::size_t number_length(std::string_view text) {
  std::size_t at = 0;
  const auto take = [&](char c) {
    if (at == text.size() || text[at] != c) return false;
    ++at;
    return true;
  };
  const auto digits = [&] {
    const std::size_t start = at;
    while (at < text.size() && text[at] >= '0' && text[at] <= '9') ++at;
    return at > start;
  };
  take('-');
  if (!take('0') && !digits()) return 0;
  if (take('.') && !digits()) return 0;
  if (take('e') || take('E')) {
    if (!take('+')) take('-');
    if (!digits()) return 0;
  }
  return at;
}

void append_code_point(std::uint32_t code, std::string& out) {
  constexpr std::array<std::uint32_t, 4> kLeadBits{0, 0xC0, 0xE0, 0xF0};
  int continuations = int{code >= 0x80} + int{code >= 0x800} + int{code >= 0x10000};
  out += static_cast<char>(kLeadBits.at(continuations) | (code >> (6 * continuations)));
  while (continuations-- > 0) out += static_cast<char>(0x80 | ((code >> (6 * continuations)) & 0x3F));
}

class JsonReader {
 public:
  JsonReader(std::string_view text, Arena& arena) : text_(text), arena_(arena) {}

  Result<Value> document() {
    take_word("\xEF\xBB\xBF");
    Value root;
    if (read(root, 0)) {
      peek();
      if (at_ == text_.size()) return root;
      expected_ = "the end of the document";
    }
    if (arena_.over_limit()) return fail(Errc::kLimit, fmt::format("the decoded JSON needs more than {} MiB", kWorkBytesMax >> 20));
    if (expected_.empty()) return fail(Errc::kLimit, fmt::format("the JSON is nested more than {} levels deep", kDepthMax));
    return fail(Errc::kDecode, fmt::format("invalid JSON at byte {}: expected {}", at_ + 1, expected_));
  }

 private:
  bool expected(std::string_view what) {
    expected_ = what;
    return false;
  }

  // Skips white space.
  char peek() {
    for (; at_ < text_.size(); ++at_) {
      const char c = text_[at_];
      if (c != ' ' && c != '\n' && c != '\r' && c != '\t') return c;
    }
    return '\0';
  }

  bool take(char c) {
    if (peek() != c) return false;
    ++at_;
    return true;
  }

  bool take_word(std::string_view word) {
    if (!text_.substr(at_).starts_with(word)) return false;
    at_ += word.size();
    return true;
  }

  bool read(Value& out, std::size_t depth) {
    const char first = peek();
    if (first == '"') {
      std::string_view text;
      if (!read_string(text)) return false;
      out = Value::string(text);
      return true;
    }
    if (first == '{' || first == '[') {
      if (depth == kDepthMax || arena_.over_limit()) return false;
      ++at_;
      return first == '{' ? read_object(out, depth + 1) : read_array(out, depth + 1);
    }
    if (const std::size_t length = number_length(text_.substr(at_)); length > 0) {
      out = Value::number(text_.substr(at_, length));
      at_ += length;
      return true;
    }
    if (take_word("null")) return true;
    out = Value::boolean(first == 't');
    return take_word(out.text()) || expected("a value");
  }

  bool read_array(Value& out, std::size_t depth) {
    out = Value::array();
    if (take(']')) return true;
    do {
      Value item;
      if (!read(item, depth)) return false;
      out.push(arena_, item);
    } while (take(','));
    return take(']') || expected("',' or ']'");
  }

  bool read_object(Value& out, std::size_t depth) {
    out = Value::object();
    if (take('}')) return true;
    do {
      Field field;
      if (!read_string(field.name)) return false;
      if (!take(':')) return expected("':'");
      if (!read(field.value, depth)) return false;
      out.append(arena_, field.name, field.value);
    } while (take(','));
    out.merge_duplicates();
    return take('}') || expected("',' or '}'");
  }

  std::string_view read_plain() {
    const std::size_t start = std::exchange(at_, skip_plain(text_, at_));
    return text_.substr(start, at_ - start);
  }

  bool read_string(std::string_view& out) {
    if (!take('"')) return expected("a field name in double quotes");
    out = read_plain();
    if (take_word("\"")) return true;
    unescaped_ = out;
    while (take_word("\\")) {
      if (!read_escape()) return expected("a valid escape sequence or surrogate pair");
      unescaped_ += read_plain();
    }
    out = arena_.copy(unescaped_);
    return take_word("\"") || expected("a closing quote");
  }

  bool read_hex(std::uint32_t& code) {
    if (text_.size() - at_ < 4) return false;
    const char* const start = text_.data() + std::exchange(at_, at_ + 4);
    return std::from_chars(start, start + 4, code, 16).ptr == start + 4;
  }

  bool read_escape() {
    if (at_ == text_.size()) return false;
    if (!take_word("u")) {
      const std::size_t index = kJsonEscapeLetters.find(text_[at_]);
      if (index == std::string_view::npos) return false;
      unescaped_ += kJsonEscapedBytes[index];
      ++at_;
      return true;
    }
    std::uint32_t code = 0;
    if (!read_hex(code) || (code & 0xFC00) == 0xDC00) return false;
    if ((code & 0xFC00) == 0xD800) {
      std::uint32_t low = 0;
      if (!take_word("\\u") || !read_hex(low) || (low & 0xFC00) != 0xDC00) return false;
      code = 0x10000 + ((code & 0x3FF) << 10) + (low & 0x3FF);
    }
    append_code_point(code, unescaped_);
    return true;
  }

  std::string_view text_;
  Arena& arena_;
  std::size_t at_ = 0;
  std::string_view expected_;
  std::string unescaped_;
};

void write_json_string(std::string_view text, std::string& out) {
  out += '"';
  for (std::size_t at = 0;;) {
    const std::size_t stop = skip_plain(text, at);
    out += text.substr(at, stop - at);
    if (stop == text.size()) break;
    out += '\\';
    if (const std::size_t index = kJsonEscapedBytes.find(text[stop]); index != std::string_view::npos) {
      out += kJsonEscapeLetters[index];
    } else {
      out += fmt::format("u{:04x}", static_cast<unsigned char>(text[stop]));
    }
    at = stop + 1;
  }
  out += '"';
}

// Values can share text, so a small tree can stand for a huge document. `size_max` stops that early.
bool write_json_value(const Value& value, std::string& out, std::size_t depth, std::size_t size_max) {
  if (out.size() > size_max || (depth == kDepthMax && value.is_container())) return false;
  bool first = true;
  switch (value.kind()) {
    case Kind::kNull:
      out += "null";
      break;
    case Kind::kBool:
    case Kind::kNumber:
      out += value.text();
      break;
    case Kind::kString:
      write_json_string(value.text(), out);
      break;
    case Kind::kBytes:
      write_json_string(base64_encode(value.text()), out);
      break;
    case Kind::kArray:
      out += '[';
      for (const Value& item : value.items()) {
        if (!std::exchange(first, false)) out += ',';
        if (!write_json_value(item, out, depth + 1, size_max)) return false;
      }
      out += ']';
      break;
    case Kind::kObject:
      out += '{';
      for (const Field& field : value.fields()) {
        if (!std::exchange(first, false)) out += ',';
        write_json_string(field.name, out);
        out += ':';
        if (!write_json_value(field.value, out, depth + 1, size_max)) return false;
      }
      out += '}';
      break;
  }
  return true;
}

}  // namespace

Result<Value> parse_json(std::string_view text, Arena& arena) {
  if (!is_utf8(text)) return fail(Errc::kDecode, "invalid JSON: the text is not UTF-8");
  return JsonReader(text, arena).document();
}

Result<void> write_json(const Value& value, std::string& out) {
  const std::size_t size_max = out.size() + entry::kEntryBytesMax;
  if (write_json_value(value, out, 0, size_max)) return {};
  if (out.size() > size_max) return fail(Errc::kLimit, fmt::format("the JSON is larger than {} MiB", entry::kEntryBytesMax >> 20));
  return fail(Errc::kLimit, fmt::format("the value is nested more than {} levels deep", kDepthMax));
}

bool is_json_number(std::string_view text) {
  return !text.empty() && number_length(text) == text.size();
}

}  // namespace sluice::transform
