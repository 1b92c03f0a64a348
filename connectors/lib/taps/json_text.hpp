// SPDX-License-Identifier: Apache-2.0
// Reads and edits the JSON of taps. Numbers keep their text throughout.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/json_document.hpp>

namespace sluice::taps {

[[nodiscard]] std::string to_json(JsonValue value);
// Both take JSON that was made from a Message's values, and remove its marks. The first leaves NaN and Infinity as strings.
[[nodiscard]] std::string as_payload(std::string json);
[[nodiscard]] std::string as_written(std::string json);
// Like as_payload, but every parser accepts the result: an unpaired surrogate becomes the six characters of its escape.
[[nodiscard]] std::string as_strict(std::string json);
[[nodiscard]] std::string json_string(std::string_view text);
// Each item is JSON text.
[[nodiscard]] std::string json_array(const std::vector<std::string>& items);
[[nodiscard]] std::string json_strings(const std::vector<std::string>& texts);
// The strings of an array. A single string counts as an array of one.
[[nodiscard]] std::vector<std::string> strings_of(JsonValue value);
[[nodiscard]] JsonValue field_at(JsonValue object, const std::vector<std::string>& path);

[[nodiscard]] std::string lower_case(std::string_view text);
// Stored data depends on its values.
[[nodiscard]] std::uint64_t text_hash(std::string_view text);

// An object whose members are JSON text.
class ObjectText {
 public:
  ObjectText() = default;
  // Starts empty if `object` is another kind of value.
  explicit ObjectText(JsonValue object);

  // Replaces or appends the member.
  ObjectText& set(std::string_view name, std::string json);
  ObjectText& erase(std::string_view name);
  [[nodiscard]] std::string text() const;

 private:
  std::vector<std::pair<std::string, std::string>> members_;
};

// One message of a tap. It accepts two things that Python's encoders write and strict parsers refuse: NaN and Infinity, and escapes
// of unpaired surrogates. In its values they are marked strings, which are valid JSON. In raw(), NaN and Infinity are plain strings.
class Message {
 public:
  // Throws RecordError unless `text` is a JSON object. `text` must outlive the use of the message.
  void parse(std::string_view text);

  [[nodiscard]] JsonValue root() const { return root_; }
  [[nodiscard]] JsonValue operator[](std::string_view name) const { return root_[name]; }
  // The bytes of a member, or of a member of a member, as the tap wrote them. Empty if it is missing.
  [[nodiscard]] std::string_view raw(std::string_view name, std::string_view inner = {}) const;

 private:
  JsonDocument document_;
  JsonValue root_;
  std::string_view text_;
  std::string repaired_;
};

}  // namespace sluice::taps
