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

#include <sluice/json_document.hpp>

namespace sluice {

class Record;

// Appends to a string that outlives the writer. Nothing separates top-level values, so append '\n' to the string for JSON Lines.
// A value that JSON cannot hold throws RecordError. A call in the wrong place, such as a member without a key, throws std::logic_error.
// After an exception, the text is incomplete. One thread at a time.
class JsonWriter {
 public:
  explicit JsonWriter(std::string& out) : out_(out) {}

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
  // A tombstone throws RecordError.
  JsonWriter& payload(const Record& record);
  // Copies text that the caller knows to be one JSON value, without checking it.
  JsonWriter& raw(std::string_view json);

 private:
  void start_value();
  JsonWriter& begin(char opening);
  JsonWriter& end(char opening, char closing);

  std::string& out_;
  std::string open_;      // the opening bracket of each unfinished object and array
  bool is_first_ = true;  // the innermost of them has no member yet
  bool has_key_ = false;  // a key waits for its value
};

}  // namespace sluice
