// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/json_document.hpp>
#include <sluice/values/array_text.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::values {

// Decodes the fields of records into the values that their columns can hold. One thread at a time.
class Decoder {
 public:
  // Follows the rule of decode_scalar, also for the parts of a list, map, struct or JSON value. Unless the result is kExact, the caller
  // must store the original and report it. `has_database_text` is that of TableSchema: JSON then arrives as a string of its text.
  // A list may be a JSON array or PostgreSQL's text.
  [[nodiscard]] Fit decode(JsonValue field, const Storage& storage, bool has_database_text, Value& out);

 private:
  [[nodiscard]] Fit any(JsonValue field, const Storage& storage, Value& out);
  [[nodiscard]] Fit present(JsonValue field, const Storage& storage, Value& out);
  [[nodiscard]] Fit text(std::string_view text, const Storage& storage, Value& out);
  [[nodiscard]] Fit list(JsonValue array, const Storage& storage, Value& out);
  [[nodiscard]] Fit list(ArrayScanner& scanner, const Storage& storage, Value& out);
  [[nodiscard]] Fit members(JsonValue object, const Storage& storage, Value& out);

  bool has_database_text_ = false;
  JsonDocument json_;
  std::string item_;
};

// Appends the text for the column of originals: a string's content, or else the field's JSON.
void append_original(JsonValue field, std::string& out);

}  // namespace sluice::values
