// SPDX-License-Identifier: Apache-2.0
// The JSON parser of JsonDocument and of the daemon's transforms. It reports each number as its text, which Boost.JSON's own document type
// drops. The header is not installed, because connectors build without Boost.
#pragma once

#include <boost/json/basic_parser_impl.hpp>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <sluice/json_document.hpp>

namespace sluice::detail {

struct JsonReadResult {
  boost::system::error_code error{};  // a boost::json::error; extra_data if text follows the value
  std::size_t offset = 0;             // of the error
};

// Follows JSON text byte by byte, to tell whether the next byte is inside a string.
struct JsonQuoteTracker {
  bool quoted = false;
  bool escaped = false;

  void step(char c) {
    if (c == '"' && !escaped) quoted = !quoted;
    escaped = quoted && !escaped && c == '\\';
  }
};

// Turns the events of boost::json::basic_parser into calls of a builder. See read_json.
template <typename Builder>
class JsonEvents {
 public:
  using Text = boost::json::string_view;
  using Status = boost::system::error_code;

  // NOLINTBEGIN(readability-identifier-naming): Boost.JSON requires these names
  static constexpr std::size_t max_array_size = SIZE_MAX;
  static constexpr std::size_t max_object_size = SIZE_MAX;
  static constexpr std::size_t max_string_size = SIZE_MAX;
  static constexpr std::size_t max_key_size = SIZE_MAX;
  // NOLINTEND(readability-identifier-naming)

  // The parser reads `input`, which is `text` or a copy with other exponents.
  JsonEvents(Builder& builder, std::string_view text, const char* input) : builder_(builder), text_(text), input_(input) {}

  bool on_document_begin(Status&) { return builder_.begin(), true; }
  bool on_object_begin(Status& status) { return open(JsonKind::kObject, status); }
  bool on_object_end(std::size_t, Status&) { return builder_.close(), true; }
  bool on_array_begin(Status& status) { return open(JsonKind::kArray, status); }
  bool on_array_end(std::size_t, Status&) { return builder_.close(), true; }
  bool on_key_part(Text part, std::size_t, Status&) { return parts_.append(part.data(), part.size()), true; }
  bool on_key(Text last, std::size_t, Status&) { return builder_.key(whole(last)), true; }
  bool on_string_part(Text part, std::size_t size, Status& status) { return on_key_part(part, size, status); }
  bool on_string(Text last, std::size_t, Status&) { return scalar(JsonKind::kString, whole(last)); }
  bool on_int64(std::int64_t, Text number, Status&) { return scalar(JsonKind::kNumber, original(number)); }
  bool on_uint64(std::uint64_t, Text number, Status&) { return scalar(JsonKind::kNumber, original(number)); }
  bool on_double(double, Text number, Status&) { return scalar(JsonKind::kNumber, original(number)); }
  bool on_bool(bool value, Status&) { return scalar(JsonKind::kBool, value ? "true" : "false"); }
  bool on_null(Status&) { return scalar(JsonKind::kNull, ""); }
  static bool on_number_part(Text, Status&) { return true; }  // the input is complete, so an error follows
  static bool on_comment_part(Text, Status&) { return true; }
  static bool on_comment(Text, Status&) { return true; }
  static bool on_document_end(Status&) { return true; }

 private:
  bool scalar(JsonKind kind, std::string_view text) { return builder_.scalar(kind, text), true; }
  bool open(JsonKind kind, Status& status) {
    if (builder_.open(kind)) return true;
    status = boost::json::error::input_error;
    return false;
  }
  [[nodiscard]] std::string_view original(Text token) const { return {text_.data() + (token.data() - input_), token.size()}; }
  // A string with an escape comes in several parts, or in the parser's own buffer.
  std::string_view whole(Text last) {
    if (parts_.empty() && std::less()(input_, last.data()) && std::less()(last.data(), input_ + text_.size())) return original(last);
    parts_.append(last.data(), last.size());
    const std::string_view kept = builder_.keep(parts_);
    parts_.clear();
    return kept;
  }

  Builder& builder_;
  std::string_view text_;
  const char* input_;
  std::string parts_;
};

inline std::string with_zero_exponents(std::string_view json) {
  std::string copy(json);
  JsonQuoteTracker tracker;
  bool in_exponent = false;
  for (char& c : copy) {
    tracker.step(c);
    const bool is_digit = c >= '0' && c <= '9';
    in_exponent = !tracker.quoted && (c == 'e' || c == 'E' || (in_exponent && (is_digit || c == '+' || c == '-')));
    if (in_exponent && is_digit) c = '0';
  }
  return copy;
}

// Reads one JSON value in UTF-8, after an optional byte order mark, nested at most kJsonNestingMax deep. The builder has these functions:
//
//   void begin();                                 discards everything built so far
//   void key(std::string_view name);              names the next value
//   void scalar(JsonKind kind, std::string_view text);
//   bool open(JsonKind kind);                     starts an array or object; false fails the read
//   void close();
//   std::string_view keep(std::string_view text);  stores a decoded string, which key() or scalar() receives next
//
// All other names and texts point into `json` or are constants.
template <typename Builder>
[[nodiscard]] JsonReadResult read_json(std::string_view json, Builder& builder) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  const auto read = [&](const char* input) {
    boost::json::parse_options options;
    options.max_depth = kJsonNestingMax;
    boost::json::basic_parser<JsonEvents<Builder>> parser(options, builder, json, input);
    JsonReadResult result{.offset = json.starts_with(kMark) ? kMark.size() : 0};
    result.offset += parser.write_some(/*more=*/false, input + result.offset, json.size() - result.offset, result.error);
    if (!result.error && result.offset < json.size()) result.error = boost::json::error::extra_data;
    return result;
  };
  const JsonReadResult result = read(json.data());
  // Boost.JSON rejects an exponent beyond 32 bits, which is valid JSON and harmless as text.
  return result.error && result.error == boost::json::error::exponent_overflow ? read(with_zero_exponents(json).data()) : result;
}

}  // namespace sluice::detail
