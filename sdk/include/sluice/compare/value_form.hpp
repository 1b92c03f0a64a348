// SPDX-License-Identifier: Apache-2.0
// Canonical text for column values, so that equal values hash alike in every database and column type.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::compare {

enum class Form : std::uint8_t {
  kText,    // compared byte by byte
  kPadded,  // text without its trailing spaces
  kBytes,   // \x and lower-case hexadecimal digits
  kNumber,
  kFloat,
  kDouble,
  kBool,
  kTime,  // a date, a time of day or a timestamp in UTC
  kJson,  // JSON, or an array as JSON
  kNone,  // the type cannot be compared
};

// Outside the key, the database replaces a kText, kPadded or kBytes value of at least this many bytes by its SHA-256 in lower-case
// hexadecimal digits. Text is measured and hashed as UTF-8.
inline constexpr std::size_t kLongValueBytes = 64;

struct Column {
  std::string name = {};
  Form form = Form::kText;
  std::string type = {};  // as the database names it
  bool key = false;
  bool replaces_nul = false;  // the target stores U+2400 for each NUL, so the source is read in the same way
};

[[nodiscard]] std::string_view form_name(Form form);
[[nodiscard]] std::optional<Form> parse_form(std::string_view name);

struct CommonForm {
  Form form = Form::kNone;
  bool finds_rows = false;  // both databases can look a row up by a key value in this form
};
[[nodiscard]] CommonForm common_form(const Column& source, const Column& target);

// Appends text that is not valid for the form unchanged.
void append_canonical(Form form, std::string_view text, std::string& out);

}  // namespace sluice::compare
