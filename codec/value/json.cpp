// SPDX-License-Identifier: Apache-2.0
#include "codec/value/json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <sluice/utf8.hpp>

#include "sdk/src/json_reader.hpp"

namespace sluice::transform {
namespace {

static_assert(kDepthMax == kJsonNestingMax);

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

// Builds a value for read_json. Text stays in the input unless it has escapes.
class ValueBuilder {
 public:
  explicit ValueBuilder(Arena& arena) : arena_(arena) {}

  void begin() {
    depth_ = 0;
    named_ = &root_;
  }
  void key(std::string_view name) {
    parent().append(arena_, name, {});
    named_ = &parent().fields().back().value;
  }
  void scalar(JsonKind kind, std::string_view text) {
    Value& value = next();
    if (kind == JsonKind::kString) value = Value::string(text);
    if (kind == JsonKind::kNumber) value = Value::number(text);
    if (kind == JsonKind::kBool) value = Value::boolean(text == "true");
  }
  bool open(JsonKind kind) {
    if (arena_.over_limit()) return false;
    Value& value = next();
    value = kind == JsonKind::kObject ? Value::object() : Value::array();
    unfinished_[depth_++] = &value;
    return true;
  }
  void close() {
    if (parent().is(Kind::kObject)) parent().merge_duplicates();
    --depth_;
  }
  std::string_view keep(std::string_view text) { return arena_.copy(text); }

  [[nodiscard]] Value root() const { return root_; }

  // Describes the syntax error at `offset`, where the read ended.
  [[nodiscard]] std::string describe_error(std::string_view json, std::size_t offset, bool bad_hex_digit) const {
    const auto expected = [&](std::string_view what) { return fmt::format("invalid JSON at byte {}: expected {}", offset + 1, what); };
    detail::JsonQuoteTracker tracker;
    for (const char c : json.substr(0, offset)) tracker.step(c);
    if (tracker.quoted || bad_hex_digit) {
      const bool cut = !bad_hex_digit && !tracker.escaped && (offset == json.size() || static_cast<unsigned char>(json[offset]) < ' ');
      return expected(cut ? "a closing quote" : "a valid escape sequence");
    }
    // An incomplete number or word is reported at its start.
    const std::size_t start = json.substr(0, offset).find_last_not_of("0123456789+-.Eaeflnrstu") + 1;
    const std::string_view token = json.substr(start, offset - start);
    if (!is_json_number(token) && token != "true" && token != "false" && token != "null") offset = start;
    if (depth_ == 0) return expected(named_ != nullptr ? "a value" : "the end of the document");
    const char last = json[json.find_last_not_of(" \t\r\n", offset - 1)];
    if (parent().is(Kind::kArray)) return expected(last == '[' || last == ',' ? "a value" : "',' or ']'");
    if (named_ != nullptr) return expected(last == ':' ? "a value" : "':'");
    return expected(last == '{' || last == ',' ? "a field name in double quotes" : "',' or '}'");
  }

 private:
  [[nodiscard]] Value& parent() const { return *unfinished_[depth_ - 1]; }
  // Returns the place of the next value, which holds null.
  Value& next() {
    if (named_ != nullptr) return *std::exchange(named_, nullptr);
    parent().push(arena_, {});
    return parent().items().back();
  }

  Arena& arena_;
  Value root_;
  Value* named_ = nullptr;  // the root or a field, while it has no value
  std::size_t depth_ = 0;
  std::array<Value*, kDepthMax> unfinished_;  // set up to depth_
};

// The code unit of the \uXXXX escape that starts the text; 0 if there is none.
unsigned escaped_code_unit(std::string_view text) {
  unsigned unit = 0;
  if (text.size() < 6 || !text.starts_with("\\u")) return 0;
  return std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr == text.data() + 6 ? unit : 0;
}

// Replaces lone surrogate escapes and bytes that are not UTF-8 with U+FFFD. Empty if there are none.
std::optional<std::string> with_valid_characters(std::string_view json) {
  std::string out;
  std::size_t copied = 0;
  for (std::size_t at = 0; at < json.size();) {
    const std::string_view rest = json.substr(at);
    const unsigned half = escaped_code_unit(rest) & 0xFC00;
    std::size_t length = rest.starts_with("\\\\") ? 2 : utf8_character_bytes(rest);
    if (half == 0xD800 && (escaped_code_unit(rest.substr(6)) & 0xFC00) == 0xDC00) {
      length = 12;
    } else if (half == 0xD800 || half == 0xDC00 || length == 0) {
      out.append(json.substr(copied, at - copied)).append(length == 0 ? "\xEF\xBF\xBD" : "\\ufffd");
      length = length == 0 ? 1 : 6;
      copied = at + length;
    }
    at += length;
  }
  if (copied == 0) return std::nullopt;
  return out.append(json.substr(copied));
}

}  // namespace

Result<Value> parse_json(std::string_view text, Arena& arena) {
  ValueBuilder builder(arena);
  const auto [error, offset] = detail::read_json(text, builder);
  if (!error) return builder.root();
  if (const auto repaired = with_valid_characters(text)) return parse_json(arena.copy(*repaired), arena);
  if (arena.over_limit()) return fail(Errc::kLimit, fmt::format("the decoded JSON needs more than {} MiB", kWorkBytesMax >> 20));
  if (error == boost::json::error::too_deep)
    return fail(Errc::kLimit, fmt::format("the JSON is nested more than {} levels deep", kDepthMax));
  return fail(Errc::kDecode, builder.describe_error(text, offset, error == boost::json::error::expected_hex_digit));
}

bool is_json_number(std::string_view text) {
  return !text.empty() && number_length(text) == text.size();
}

}  // namespace sluice::transform
