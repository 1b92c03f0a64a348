// SPDX-License-Identifier: Apache-2.0
// Splits CSV rows into fields.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace sluice {

struct CsvDialect {
  char delimiter = ',';
  bool trim_spaces = false;  // drops the spaces outside quotes
  bool quoting = true;       // false: a quote is an ordinary character
  // Makes the next character, or a line end, part of the field; '\0' for none. A backslash also has \t, \n, \r, \b, \f, \v, \0 and \Z, and
  // the field \N is null.
  char escape = '\0';
  std::vector<std::string> null_values = {};  // compared with each unquoted field as it was written
};

// A quote inside an unquoted field is an ordinary character. A field that starts with a quote and continues after the closing one, such as
// `"a" or "b"`, is kept as written. Not thread-safe.
class CsvParser {
 public:
  enum class Row : std::uint8_t { kComplete, kOpenQuote, kMalformed };

  explicit CsvParser(char delimiter, bool trim_spaces = false) : dialect_{.delimiter = delimiter, .trim_spaces = trim_spaces} {}
  explicit CsvParser(CsvDialect dialect) : dialect_(std::move(dialect)) {}

  // `text` has no final line end. After kOpenQuote, which an escaped line end also gives, the next call continues the same row. Several
  // rows at once are malformed.
  [[nodiscard]] Row parse(std::string_view text) {
    if (state_ != Row::kOpenQuote) {
      fields_.clear();
      nulls_.clear();
      if (text.empty()) return state_ = Row::kComplete;
    }
    for (bool continued = state_ == Row::kOpenQuote;; continued = false) {
      state_ = continued ? continue_field(text) : read_field(text);
      if (state_ != Row::kComplete || text.empty()) return state_;
      text.remove_prefix(1);
    }
  }
  // After kOpenQuote, makes the line break in the field a CRLF.
  void keep_return() { fields_.back() += '\r'; }
  [[nodiscard]] const std::vector<std::string>& fields() const { return fields_; }
  [[nodiscard]] bool is_null(std::size_t field) const { return nulls_[field]; }
  // Tells one cause of kMalformed from the others.
  [[nodiscard]] bool has_too_many_fields() const { return fields_.size() > kFieldsMax; }

  // A row with more fields is malformed.
  static constexpr std::size_t kFieldsMax = 16'384;

 private:
  // These functions consume the front of `text`. After kComplete, it is empty or starts with the delimiter.
  Row read_field(std::string_view& text) {
    fields_.emplace_back();
    nulls_.push_back(false);
    if (has_too_many_fields()) return Row::kMalformed;
    skip_spaces(text);
    const std::string_view start = text;
    quoted_ = dialect_.quoting && text.starts_with('"');
    if (quoted_) {
      text.remove_prefix(1);
      if (const Row row = read_quoted(text); row != Row::kMalformed) return row;
      // The field is kept only if its quotes hid no delimiter, because its end is then certain.
      const std::string_view inside = start.substr(0, start.size() - text.size());
      if (inside.find(dialect_.delimiter) != std::string_view::npos) return Row::kMalformed;
      fields_.back().clear();
      quoted_ = false;
      text = start;
    }
    const Row row = read_plain(text);
    std::string_view written = start.substr(0, start.size() - text.size());
    for (std::string& field = fields_.back(); dialect_.trim_spaces && written.ends_with(' ') && field.ends_with(' '); field.pop_back()) {
      written.remove_suffix(1);
    }
    nulls_.back() = (dialect_.escape == '\\' && written == "\\N") || std::ranges::count(dialect_.null_values, written) > 0;
    return row;
  }

  Row continue_field(std::string_view& text) {
    fields_.back() += '\n';
    return quoted_ ? read_quoted(text) : read_plain(text);
  }

  Row read_quoted(std::string_view& text) {
    while (!text.empty()) {
      const char c = take(text);
      if (c != '"') {
        append(c, text);
      } else if (text.starts_with('"')) {
        fields_.back() += take(text);
      } else {
        skip_spaces(text);
        return text.empty() || text.front() == dialect_.delimiter ? Row::kComplete : Row::kMalformed;
      }
    }
    return Row::kOpenQuote;
  }

  Row read_plain(std::string_view& text) {
    while (!text.empty() && text.front() != dialect_.delimiter) {
      const char c = take(text);
      if (c == '\n') return Row::kMalformed;
      if (is_escape(c) && text.empty()) return Row::kOpenQuote;
      append(c, text);
    }
    return Row::kComplete;
  }

  void append(char c, std::string_view& text) {
    using std::string_view_literals::operator""sv;
    if (is_escape(c)) {
      if (text.empty()) return;
      c = take(text);
      const std::size_t letter = dialect_.escape == '\\' ? "tnrbfv0Z"sv.find(c) : std::string_view::npos;
      if (letter != std::string_view::npos) c = "\t\n\r\b\f\v\0\x1A"sv[letter];
    }
    fields_.back() += c;
  }

  [[nodiscard]] bool is_escape(char c) const { return c == dialect_.escape && c != '\0'; }
  void skip_spaces(std::string_view& text) const {
    while (dialect_.trim_spaces && dialect_.delimiter != ' ' && text.starts_with(' ')) text.remove_prefix(1);
  }
  static char take(std::string_view& text) {
    const char c = text.front();
    text.remove_prefix(1);
    return c;
  }

  CsvDialect dialect_;
  Row state_ = Row::kComplete;
  bool quoted_ = false;  // the last field
  std::vector<std::string> fields_;
  std::vector<bool> nulls_;
};

}  // namespace sluice
