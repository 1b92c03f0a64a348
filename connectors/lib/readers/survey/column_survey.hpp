// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <optional>
#include <string>

#include <sluice/json_document.hpp>

#include "connectors/lib/readers/plan/plan.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::readers {

struct Place {
  const std::string* file = nullptr;
  std::uint64_t line = 0;  // in a JSON array, the number of the row

  [[nodiscard]] std::string file_name() const { return file != nullptr ? *file : std::string(); }
};

// What all columns of the input show together. It decides a column whose own values are ambiguous.
struct Conventions {
  bool has_decimal_point = false;
  bool has_decimal_comma = false;
  bool has_semicolons = false;  // spreadsheets use them where the comma is the decimal separator
  bool has_only_commas = true;  // as delimiters
  unsigned date_orders = kAnyOrder;
  bool keeps_type = false;  // of a column with delivered values: "" is null, and dates may join timestamps
};

// Collects the forms of one column's values, and proposes a type.
class ColumnSurvey {
 public:
  // A source's state has a bit for each, so their order must not change.
  enum Form : std::uint8_t {
    // Each value has one of these.
    kText,
    kBoolean,
    kNumber,
    kDate,
    kTimestamp,
    kZoned,
    kNested,
    kEmpty,
    // Numbers.
    kPoint,        // 1.5 or 1,234,567
    kComma,        // 1,5 or 1.234.567
    kEitherPoint,  // 1.234
    kEitherComma,  // 1,234
    kRoundEither,  // 1.230
    kShortInteger,
    kLongInteger,  // four digits without a separator
    kUnusual,      // not a PlainNumber
    kGrouped,
    kCode,
    kSigned,
    kExponent,
    kInexact,  // beyond a double
    kHuge,     // beyond a decimal
    // Dates.
    kOrdered,  // 01/02/2026 or 25/02/2026
    kUndotted,
    kOtherOrder,
    kShortYear,
    kRespelt,
    kNanoseconds,
    // These only give examples, and are not stored.
    kDecisive,  // 25/02/2026
    kPadded,    // 007
    // These are text unless the other values allow more. Only the first is stored.
    kMissing,  // NA
    kClock,    // 13:30:00 in a sheet
  };
  struct Digits {
    int whole = 0;
    int scale = 0;
    bool is_int64 = true;

    friend bool operator==(const Digits&, const Digits&) = default;
  };

  // All that decides the type of a CSV column. Findings only ever grow.
  struct Findings {
    std::uint32_t forms = 0;
    bool has_null = false;
    unsigned orders = kAnyOrder;
    std::array<Digits, 2> digits = {};  // with a decimal point, and with a decimal comma

    friend bool operator==(const Findings&, const Findings&) = default;
  };
  struct Verdict {
    Type type = {.kind = TypeKind::kString};
    ColumnSpelling spelling = {};
    bool is_typed_by_option = false;  // it would be text without the settings
    bool is_null = false;             // in every row
    bool is_empty = false;            // it has no value from which to choose a type
    bool has_text = false;            // no other type could hold all its values
    bool is_missing = false;          // its only values are words such as NA
    std::string guess = {};
    std::string forced_by = {};  // JSON, or empty
    std::optional<Problem> tie = {};
    std::string tie_file = {};
    std::string padded = {};  // JSON of a text cell such as 007, or empty
    std::string code = {};    // JSON of a text cell such as +49, or empty
  };

  // With `is_simple`, only plain numbers, booleans and ISO times of up to microseconds are values. All other cells are text.
  explicit ColumnSurvey(bool is_simple = false) : is_simple_(is_simple) {}

  void add(const CsvCell& cell, const Place& place) {
    if (cell.is_null) {
      has_null_ = true;
      has_null_word_ = has_null_word_ || !cell.text.empty();
    } else if (cell.text.empty()) {
      note(kEmpty, cell.text, place);
    } else if (!has(kText) || cell.text.front() <= '9') {
      // A column of text may still go to a column of numbers or dates, so their spelling matters.
      add_text(cell.text, place);
    }
  }
  void add(JsonValue value, const Place& place);
  // The type of the column in a Parquet or Avro file.
  void add(const Type& type);
  // Lets a word such as NA be null, if all other cells are numbers.
  void allow_missing_words() { allows_missing_words_ = true; }
  // Makes such words text, also those that were added already.
  void forbid_missing_words();
  // The cells that follow come from a sheet, which has times of day, and whose numbers need no guess.
  void add_sheet(bool has_fraction) {
    is_sheet_ = true;
    has_stored_fraction_ = has_stored_fraction_ || has_fraction;
  }
  void add_stored_text(std::string_view text, const Place& place) { note(kText, text, place); }
  // Adds the findings of other cells. The examples lose their files, so the survey may then outlive its input.
  void merge(const Findings& other);

  [[nodiscard]] Findings findings() const { return {forms_, has_null_, orders_, digits_}; }
  [[nodiscard]] bool has_same_findings(const ColumnSurvey& other) const {
    return findings() == other.findings() && has_null_word_ == other.has_null_word_;
  }
  [[nodiscard]] bool has(Form form) const { return (forms_ >> form & 1U) != 0; }
  void contribute(Conventions& conventions) const;
  [[nodiscard]] Verdict conclude(const Conventions& conventions, const CsvOptions& options) const;
  // For a column that already holds numbers, or else times: why some cell cannot be read with one decimal separator or date order.
  [[nodiscard]] std::optional<Problem> find_conflict(bool has_numbers, const Conventions& conventions, const CsvOptions& options) const;

 private:
  struct Example {
    Form form;
    std::string text;
    Place place;
  };
  void note(Form form, std::string_view text, const Place& place) {
    if (!has(form)) note_first(form, text, place);
  }
  void note_first(Form form, std::string_view text, const Place& place);
  [[nodiscard]] const Example& example(Form form) const;
  [[nodiscard]] std::string example_json(Form form) const;
  void note_size(std::string_view text, const Place& place);
  void add_text(std::string_view text, const Place& place);
  void add_plain_number(const PlainNumber& number, std::string_view text, const Place& place);
  [[nodiscard]] bool add_spelt_number(std::string_view text, const Place& place);
  [[nodiscard]] bool add_spelt_time(std::string_view text, const Place& place);
  // These return the form that keeps the column from being numbers or times, if there is one.
  [[nodiscard]] std::optional<Form> choose_separator(const Conventions& conventions, const CsvOptions& options, Verdict& verdict) const;
  [[nodiscard]] std::optional<Form> choose_order(const Conventions& conventions, const CsvOptions& options, Verdict& verdict) const;
  [[nodiscard]] std::optional<Form> choose_number(const Conventions& conventions, const CsvOptions& options, Verdict& verdict) const;
  [[nodiscard]] Form form_of_word(std::string_view text) const;
  [[nodiscard]] ColumnSurvey with_words_as_text() const;
  [[nodiscard]] Verdict conclude_values(const Conventions& conventions, const CsvOptions& options) const;

  bool is_simple_;
  bool allows_missing_words_ = false;
  bool is_sheet_ = false;
  bool has_stored_fraction_ = false;
  std::uint32_t forms_ = 0;
  bool has_null_ = false;
  bool has_null_word_ = false;
  bool has_json_null_ = false;
  bool has_json_string_ = false;
  bool has_json_value_ = false;  // other than a string
  bool is_base64_ = true;
  unsigned orders_ = kAnyOrder;
  std::array<Digits, 2> digits_ = {};
  std::vector<Example> examples_;  // the first of each form, in the order of the input
  std::bitset<512> seen_shapes_;   // of plain numbers, by sign, scale and whole digits
  std::optional<Type> described_;
};

}  // namespace sluice::readers
