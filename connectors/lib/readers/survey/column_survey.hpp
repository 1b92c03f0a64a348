// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <optional>
#include <string>

#include <sluice/json_document.hpp>

#include "connectors/lib/readers/plan/plan.hpp"

namespace sluice::readers {

struct Place {
  const std::string* file = nullptr;
  std::uint64_t line = 0;  // in a JSON array, the number of the row
};

// What all columns of the input show together. It decides a column whose own values are ambiguous.
struct Conventions {
  bool has_decimal_point = false;
  bool has_decimal_comma = false;
  bool has_semicolons = false;  // spreadsheets use them where the comma is the decimal separator
  bool has_only_commas = true;  // as delimiters
  unsigned date_orders = kAnyOrder;
};

// Collects the forms of one column's values, and proposes a type.
class ColumnSurvey {
 public:
  struct Verdict {
    Type type = {.kind = TypeKind::kString};
    ColumnSpelling spelling = {};
    bool is_typed_by_option = false;  // it would be text without the settings
    std::string guess = {};
    std::string forced_by = {};  // JSON, or empty
    std::string tie = {};        // JSON, or empty
    std::string padded = {};     // JSON of a text cell such as 007, or empty
    std::string code = {};       // JSON of a text cell such as +49, or empty
  };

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
  // Both have seen the same forms and sizes of CSV cells. Findings only ever grow.
  [[nodiscard]] bool has_same_findings(const ColumnSurvey& other) const;
  void contribute(Conventions& conventions) const;
  [[nodiscard]] Verdict conclude(const Conventions& conventions, const CsvOptions& options) const;

 private:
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
    // Text.
    kPadded,  // 007
  };
  struct Example {
    Form form;
    std::string text;
    Place place;
  };
  struct Digits {
    int whole = 0;
    int scale = 0;
    bool is_int64 = true;

    friend bool operator==(const Digits&, const Digits&) = default;
  };

  [[nodiscard]] bool has(Form form) const { return (forms_ >> form & 1U) != 0; }
  void note(Form form, std::string_view text, const Place& place) {
    if (!has(form)) note_first(form, text, place);
  }
  void note_first(Form form, std::string_view text, const Place& place);
  [[nodiscard]] const Example& example(Form form) const;
  [[nodiscard]] std::string example_json(Form form) const;
  void add_text(std::string_view text, const Place& place);
  void add_plain_number(const PlainNumber& number, std::string_view text, const Place& place);
  [[nodiscard]] bool add_spelt_number(std::string_view text, const Place& place);
  [[nodiscard]] bool add_spelt_time(std::string_view text, const Place& place);
  // These return the form that keeps the column from being numbers or times, if there is one.
  [[nodiscard]] std::optional<Form> choose_separator(const Conventions& conventions, const CsvOptions& options, Verdict& verdict) const;
  [[nodiscard]] std::optional<Form> choose_order(const Conventions& conventions, const CsvOptions& options, Verdict& verdict) const;
  [[nodiscard]] std::optional<Form> choose_number(const Conventions& conventions, const CsvOptions& options, Verdict& verdict) const;
  [[nodiscard]] Verdict conclude_values(const Conventions& conventions, const CsvOptions& options) const;

  std::uint32_t forms_ = 0;
  bool has_null_ = false;
  bool has_null_word_ = false;
  bool has_json_string_ = false;
  bool has_json_value_ = false;  // other than a string
  bool is_base64_ = true;
  unsigned orders_ = kAnyOrder;
  std::array<Digits, 2> digits_ = {};  // with a decimal point, and with a decimal comma
  std::vector<Example> examples_;      // the first of each form, in the order of the input
  std::bitset<512> seen_shapes_;       // of plain numbers, by sign, scale and whole digits
  std::optional<Type> described_;
};

}  // namespace sluice::readers
