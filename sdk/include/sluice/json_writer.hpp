// SPDX-License-Identifier: Apache-2.0
// Writes compact JSON. It adds the commas and escapes every name and string.
//
//   std::string body;
//   sluice::JsonWriter json(body);
//   json.begin_object().key("id").string(id).key("tags").begin_array().string("new").end_array().end_object();
#pragma once

#include <concepts>
#include <string>
#include <string_view>
#include <utility>

#include <sluice/json_document.hpp>

namespace sluice {

class Record;

// Appends to a string that outlives the writer. Nothing separates top-level values, so append '\n' to the string for JSON Lines.
// A value that JSON cannot hold throws RecordError. A call in the wrong place, such as a member without a key, throws std::logic_error.
// After an exception, the text is incomplete. One thread at a time.
class JsonWriter {
 public:
  // kUnchecked copies the bytes of names and strings without testing that they are UTF-8.
  enum class Text : bool { kChecked, kUnchecked };

  // Reproduces the bytes that another program writes.
  struct Style {
    bool has_space_after_comma = false;
    bool has_space_after_colon = false;
    void (*append_string)(std::string_view text, std::string& out) = append_json_string;  // adds the quotes too
  };

  explicit JsonWriter(std::string& out, Text text = Text::kChecked) : out_(out), text_(text) {}
  // Passes names and strings to the style without testing that they are UTF-8.
  JsonWriter(std::string& out, const Style& style) : out_(out), text_(Text::kUnchecked), style_(style) {}

  JsonWriter& begin_object();
  JsonWriter& end_object();
  JsonWriter& begin_array();
  JsonWriter& end_array();
  // Names the next value of the open object.
  JsonWriter& key(std::string_view utf8);

  JsonWriter& string(std::string_view utf8);
  template <std::integral Integer>
    requires(!std::same_as<Integer, bool>)
  JsonWriter& number(Integer value) {
    return raw(std::to_string(value));
  }
  // Writes the shortest digits that read back as the same number, which must be finite.
  JsonWriter& number(double value);
  JsonWriter& boolean(bool value) { return raw(value ? "true" : "false"); }
  JsonWriter& null() { return raw("null"); }
  // Copies a parsed value, with the exact digits of its numbers. A missing value becomes null.
  JsonWriter& value(JsonValue value);
  // Writes a payload of format json, or text that holds a JSON object or array, as JSON. Other text becomes a string.
  // A described row gets its types, as from TypedRowParser. A tombstone throws RecordError.
  JsonWriter& payload(const Record& record);
  // Copies text that the caller knows to be one JSON value, without checking it.
  JsonWriter& raw(std::string_view json) {
    next_value() += json;
    return *this;
  }
  // An array of strings.
  template <typename Range>
  JsonWriter& strings(const Range& texts) {
    begin_array();
    for (const auto& text : texts) string(text);
    return end_array();
  }

  // These serve encoders that write many rows of one shape. They check nothing but the place of the call.
  // Like key, for a name that is already a JSON string with its quotes.
  JsonWriter& raw_key(std::string_view quoted) {
    start_member();
    out_ += quoted;
    return end_key();
  }
  // Copies the members of a compact JSON object, which may have none, into the open object.
  JsonWriter& raw_members(std::string_view object);
  // Returns the output, to which the caller must append exactly one JSON value.
  std::string& next_value() {
    if (open_.empty()) return out_;
    if (open_.back() == '{') {
      if (!std::exchange(has_key_, false)) misplaced("a value in an object needs a key");
    } else {
      separate();
    }
    return out_;
  }

 private:
  [[noreturn]] static void misplaced(const char* why);
  void start_member() {
    if (!open_.ends_with('{')) misplaced("a key needs an open object");
    if (has_key_) misplaced("the last key has no value");
    separate();
  }
  void separate() {
    if (std::exchange(is_first_, false)) return;
    out_ += ',';
    if (style_.has_space_after_comma) out_ += ' ';
  }
  JsonWriter& end_key() {
    out_ += ':';
    if (style_.has_space_after_colon) out_ += ' ';
    has_key_ = true;
    return *this;
  }
  void check_text(std::string_view text) const;
  JsonWriter& begin(char opening);
  JsonWriter& end(char opening, char closing);

  std::string& out_;
  Text text_;
  Style style_;
  std::string open_;      // the opening bracket of each unfinished object and array
  bool is_first_ = true;  // the innermost of them has no member yet
  bool has_key_ = false;  // a key waits for its value
};

}  // namespace sluice
