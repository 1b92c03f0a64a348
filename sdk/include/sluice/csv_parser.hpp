// SPDX-License-Identifier: Apache-2.0
// Splits CSV rows into fields with libcsv. It is header-only, so that only its users have to link `csv`.
#pragma once

#include <csv.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace sluice {

// Spaces belong to their field, unless `trim_spaces` drops those outside quotes. Not thread-safe.
class CsvParser {
 public:
  enum class Row : std::uint8_t { kComplete, kOpenQuote, kMalformed };

  explicit CsvParser(char delimiter, bool trim_spaces = false) : delimiter_(delimiter), trim_spaces_(trim_spaces) {}
  CsvParser(const CsvParser&) = delete;
  CsvParser& operator=(const CsvParser&) = delete;
  ~CsvParser() { csv_free(&parser_); }

  // `text` has no final line end. After kOpenQuote, the next call continues the same row. Several rows at once are malformed.
  [[nodiscard]] Row parse(std::string_view text) {
    const bool continued = state_ == Row::kOpenQuote;
    if (!continued) restart(CSV_STRICT);
    state_ = feed(text);
    // A stray quote, as in 5" disk, is accepted only within one line, where it cannot swallow other rows.
    if (state_ == Row::kMalformed && !continued && text.find('\n') == std::string_view::npos) {
      restart(0);
      if (feed(text) == Row::kComplete) state_ = Row::kComplete;
    }
    return state_;
  }
  [[nodiscard]] const std::vector<std::string>& fields() const { return fields_; }

  // A row with more fields is malformed.
  static constexpr std::size_t kFieldsMax = 16'384;

 private:
  void restart(unsigned char options) {
    csv_free(&parser_);
    csv_init(&parser_, static_cast<unsigned char>(options | CSV_REPALL_NL));
    csv_set_delim(&parser_, static_cast<unsigned char>(delimiter_));
    csv_set_space_func(&parser_, [](unsigned char) { return 0; });
    if (trim_spaces_) csv_set_space_func(&parser_, [](unsigned char c) { return c == ' ' ? 1 : 0; });
    csv_set_term_func(&parser_, [](unsigned char c) { return c == '\n' ? 1 : 0; });
    fields_.clear();
    rows_ = 0;
  }

  Row feed(std::string_view text) {
    // libcsv grows its buffer by a fixed step, which would be quadratic.
    csv_set_blk_size(&parser_, csv_get_buffer_size(&parser_) + text.size() + 2);
    for (const std::string_view part : {text, std::string_view("\n")}) {
      if (!part.empty() && csv_parse(&parser_, part.data(), part.size(), on_field, on_row, this) != part.size()) return Row::kMalformed;
      if (rows_ > 0 && part.data() == text.data()) return Row::kMalformed;
    }
    if (fields_.size() > kFieldsMax) return Row::kMalformed;
    return rows_ == 0 ? Row::kOpenQuote : Row::kComplete;
  }

  static void on_field(void* data, std::size_t size, void* self) {
    std::vector<std::string>& fields = static_cast<CsvParser*>(self)->fields_;
    if (fields.size() <= kFieldsMax) fields.emplace_back(std::string_view(static_cast<const char*>(data), size));
  }
  static void on_row(int /*terminator*/, void* self) { ++static_cast<CsvParser*>(self)->rows_; }

  char delimiter_;
  bool trim_spaces_;
  csv_parser parser_{};
  Row state_ = Row::kComplete;
  std::size_t rows_ = 0;
  std::vector<std::string> fields_;
};

}  // namespace sluice
