// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/column_survey.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstring>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/values/inference.hpp>
#include <sluice/values/widening.hpp>

namespace sluice::readers {
namespace {

constexpr int kDecimalDigitsMax = 38;
constexpr int kDecimalScaleMax = 30;
constexpr int kInt64DigitsMax = 18;
// NumPy prints a double with 19 digits.
constexpr int kDoubleDigitsMax = 19;
constexpr int kDoubleExponentMax = 308;
constexpr std::size_t kExampleBytesMax = 80;

struct OrderName {
  unsigned order;
  const char* setting;
  const char* text;
};
constexpr std::array<OrderName, 3> kOrderNames{{{kDayFirst, "dmy", "dates are day/month/year"},
                                                {kMonthFirst, "mdy", "dates are month/day/year"},
                                                {kYearFirst, "ymd", "dates are year/month/day"}}};

bool fits_double(const SpeltNumber& number) {
  const bool is_small = number.whole.empty() || number.whole == "0";
  const auto zeros = static_cast<int>(is_small ? std::min(number.fraction.find_first_not_of('0'), number.fraction.size()) : 0);
  const int whole = is_small ? -zeros : number.whole_digits;
  // A long integer is exact, and not the print of a double.
  const int limit = number.has_exponent ? kDoubleDigitsMax : number.fraction.empty() ? 15 : 17;
  return whole + static_cast<int>(number.fraction.size()) <= limit && std::abs(whole + number.exponent) <= kDoubleExponentMax;
}

// False for an identifier, which shows neither a decimal separator nor a date order, and is too long to be a group of digits.
bool may_show_convention(std::string_view text) {
  if (text.size() < 8) return true;
  std::uint64_t start = 0;
  std::memcpy(&start, text.data(), sizeof(start));
  // Tests all eight bytes for one below '0', as the signs and separators are.
  return ((start - 0x3030303030303030) & ~start & 0x8080808080808080) != 0;
}

}  // namespace

void ColumnSurvey::note_first(Form form, std::string_view text, const Place& place) {
  forms_ |= 1U << form;
  std::size_t size = std::min(text.size(), kExampleBytesMax);
  while (size > 0 && size < text.size() && (text[size] & 0xC0) == 0x80) --size;
  examples_.push_back({form, std::string(text.substr(0, size)), place});
}

const ColumnSurvey::Example& ColumnSurvey::example(Form form) const {
  return *std::ranges::find(examples_, form, &Example::form);
}

std::string ColumnSurvey::example_json(Form form) const {
  const Example& cell = example(form);
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("text").raw(json_quoted(cell.text)).key("file").raw(json_quoted(cell.place.file_name()));
  json.key("line").number(cell.place.line).end_object();
  return out;
}

void ColumnSurvey::add_plain_number(const PlainNumber& number, std::string_view text, const Place& place) {
  const auto whole = static_cast<int>(number.whole_digits);
  const auto scale = static_cast<int>(number.scale);
  note(kNumber, text, place);
  auto& [point, comma] = digits_;
  point = {std::max(point.whole, whole), std::max(point.scale, scale), point.is_int64 && number.is_int64};
  if (scale == 0) {
    comma = {std::max(comma.whole, whole), comma.scale, comma.is_int64 && number.is_int64};
    note(whole > 3 ? kLongInteger : kShortInteger, text, place);
  } else if (scale == 3 && whole <= 3 && text[text.size() - 4 - number.whole_digits] != '0') {
    comma.whole = std::max(comma.whole, whole + scale);
    note(kEitherPoint, text, place);
    if (text.ends_with('0')) note(kRoundEither, text, place);
  } else {
    note(kPoint, text, place);
  }
  if (text.front() == '-') note(kSigned, text, place);
  if (whole + scale > (scale == 0 ? 15 : 17) && !has(kInexact) && !fits_double(*read_spelt_number(text, '.'))) note(kInexact, text, place);
}

bool ColumnSurvey::add_spelt_number(std::string_view text, const Place& place) {
  const std::array readings{read_spelt_number(text, '.'), read_spelt_number(text, ',')};
  if (!readings[0] && !readings[1]) return false;
  note(kNumber, text, place);
  note(kUnusual, text, place);
  for (std::size_t i = 0; i < readings.size(); ++i) {
    if (!readings[i]) continue;
    const SpeltNumber& reading = *readings[i];
    Digits& digits = digits_[i];
    digits.whole = std::max(digits.whole, reading.whole_digits + reading.exponent);
    digits.scale = std::max(digits.scale, static_cast<int>(reading.fraction.size()) - reading.exponent);
    digits.is_int64 = digits.is_int64 && reading.fraction.empty() && !reading.has_exponent && reading.whole_digits <= kInt64DigitsMax;
  }
  const SpeltNumber& number = *readings[readings[0] ? 0 : 1];
  if (!readings[0] || !readings[1]) {
    note(readings[0] ? kPoint : kComma, text, place);
  } else if (readings[0]->is_grouped != readings[1]->is_grouped) {
    note(number.is_grouped ? kEitherComma : kEitherPoint, text, place);
  }
  if (number.is_grouped) note(kGrouped, text, place);
  if (number.may_be_code) note(kCode, text, place);
  if (number.has_exponent && (!number.may_be_code || has_json_value_)) note(kExponent, text, place);
  if (!fits_double(number)) note(kInexact, text, place);
  return true;
}

bool ColumnSurvey::add_spelt_time(std::string_view text, const Place& place) {
  const std::optional<SpeltTime> time = read_spelt_time(text);
  if (!time) return false;
  if (time->has_nanoseconds()) note(kNanoseconds, text, place);
  note(std::ssize(time->fraction) > 1 + kSpeltSecondDigitsMax ? kText
       : !time->has_clock                                     ? kDate
       : time->offset.empty()                                 ? kTimestamp
                                                              : kZoned,
       text, place);
  note(kRespelt, text, place);
  if (time->has_short_year) note(kShortYear, text, place);
  if (time->is_evident) return true;
  note(kOrdered, text, place);
  if (!time->is_dotted) note(kUndotted, text, place);
  if (std::has_single_bit(time->orders)) note(kDecisive, text, place);
  orders_ &= time->orders;
  if (orders_ == 0) note(kOtherOrder, text, place);
  return true;
}

void ColumnSurvey::add_text(std::string_view text, const Place& place) {
  // Such a cell is itself text, so only the first text and later cells need this check.
  const auto note_padding = [&] {
    if (text.front() <= '0' && !has(kPadded) && is_zero_padded(text)) note_first(kPadded, text, place);
  };
  if (has(kText)) note_padding();
  if (has(kText) && has(kNumber) && !may_show_convention(text)) return;
  const bool may_be_iso = text.size() >= 10 && text[4] == '-';
  if (const TypeKind kind = may_be_iso ? values::kind_of_time(text) : TypeKind::kString; kind != TypeKind::kString)
    return note(kind == TypeKind::kDate ? kDate : kind == TypeKind::kTimestamp ? kTimestamp : kZoned, text, place);
  if (text.front() > '9' && is_boolean_word(text)) return note(kBoolean, text, place);
  if (const std::optional<PlainNumber> number = read_plain_number(text)) {
    // A number of a size that was seen before adds nothing, unless it has three decimal places or very many digits.
    const std::size_t size = number->whole_digits + number->scale;
    if (size <= 15 && number->scale != 3) {
      const std::size_t shape = (text.front() == '-' ? 256 : 0) + number->scale * 16 + number->whole_digits;
      if (seen_shapes_[shape]) return;
      seen_shapes_[shape] = true;
    }
    add_plain_number(*number, text, place);
  } else if (is_simple_) {
    return note(kText, text, place);
  } else if (has(kText) && !may_show_convention(text)) {
    return;
  } else if (const std::string_view trimmed = trim_cell(text); !add_spelt_number(trimmed, place)) {
    if (!add_spelt_time(trimmed, place)) note(form_of_word(trimmed), text, place);
    note_padding();
    return;
  }
  note_size(text, place);
}

ColumnSurvey::Form ColumnSurvey::form_of_word(std::string_view text) const {
  if (is_boolean_word(text)) return kBoolean;
  if (allows_missing_words_ && is_missing_word(text)) return kMissing;
  const bool is_clock =
      is_sheet_ && text.size() >= 8 && text[2] == ':' && text[5] == ':' && read_spelt_time(fmt::format("2000-01-01 {}", text));
  return is_clock ? kClock : kText;
}

ColumnSurvey ColumnSurvey::with_words_as_text() const {
  ColumnSurvey other = *this;
  other.forms_ = (forms_ & ~(1U << kMissing | 1U << kClock)) | 1U << kText;
  other.examples_.clear();
  for (Example each : examples_) {
    if (each.form == kMissing || each.form == kClock) each.form = kText;
    if (std::ranges::count(other.examples_, each.form, &Example::form) == 0) other.examples_.push_back(std::move(each));
  }
  return other;
}

void ColumnSurvey::forbid_missing_words() {
  if (has(kMissing)) *this = with_words_as_text();
  allows_missing_words_ = false;
}

void ColumnSurvey::note_size(std::string_view text, const Place& place) {
  for (const Digits& digits : digits_) {
    if (digits.whole + digits.scale > kDecimalDigitsMax || digits.scale > kDecimalScaleMax) note(kHuge, text, place);
  }
}

void ColumnSurvey::add(JsonValue value, const Place& place) {
  const JsonKind kind = value.kind();
  has_json_null_ = has_json_null_ || kind == JsonKind::kNull;
  if (kind == JsonKind::kNull) return;
  const std::string_view text = value.text();
  if (kind != JsonKind::kString) {
    has_json_value_ = true;
    return text.empty() ? note(kNested, kind == JsonKind::kArray ? "[...]" : "{...}", place) : add_text(text, place);
  }
  has_json_string_ = true;
  is_base64_ = is_base64_ && base64_decode(text).has_value();
  // The writer chose a string, so only a time, for which JSON has no type, becomes something else.
  if (!has(kText) && values::infer_type(value, {}).kind == TypeKind::kString) note(kText, text, place);
  if (!text.empty()) add(CsvCell{.text = text}, place);
}

void ColumnSurvey::add(const Type& type) {
  described_ = described_ ? values::common_type(*described_, type).value_or(Type{.kind = TypeKind::kString}) : type;
}

void ColumnSurvey::merge(const Findings& other) {
  for (Example& each : examples_) each.place.file = nullptr;
  for (std::uint32_t forms = other.forms; forms != 0; forms &= forms - 1) note(static_cast<Form>(std::countr_zero(forms)), "", {});
  has_null_ = has_null_ || other.has_null;
  orders_ &= other.orders;
  if (orders_ == 0) note(kOtherOrder, "", {});
  for (std::size_t i = 0; const Digits& digits : other.digits) {
    Digits& own = digits_[i++];
    own = {std::max(own.whole, digits.whole), std::max(own.scale, digits.scale), own.is_int64 && digits.is_int64};
  }
  note_size("", {});
}

void ColumnSurvey::contribute(Conventions& conventions) const {
  if (has(kOrdered) && std::has_single_bit(orders_) && !has(kText)) conventions.date_orders &= orders_;
  if (has(kText) || has_json_value_ || has(kPoint) == has(kComma)) return;
  // In a file with commas, 1,2 is often a list.
  if (has(kPoint) || conventions.has_semicolons || has(kGrouped) || digits_[1].scale > 1)
    (has(kPoint) ? conventions.has_decimal_point : conventions.has_decimal_comma) = true;
}

std::optional<ColumnSurvey::Form> ColumnSurvey::choose_separator(const Conventions& conventions, const CsvOptions& options,
                                                                 Verdict& verdict) const {
  char& separator = verdict.spelling.decimal_separator;
  separator = '.';
  if (!has(kNumber) || (has_json_value_ && !has_json_string_)) return std::nullopt;
  if (has_stored_fraction_) return has(kComma) ? std::optional(kComma) : has(kEitherComma) ? std::optional(kEitherComma) : std::nullopt;
  if (options.decimal_separator != DecimalSeparator::kAuto) {
    if (options.decimal_separator == DecimalSeparator::kComma) separator = ',';
    const Form other = separator == '.' ? kComma : kPoint;
    return has(other) ? std::optional(other) : std::nullopt;
  }
  if (has(kPoint) != has(kComma)) {
    separator = has(kPoint) ? '.' : ',';
    return std::nullopt;
  }
  const Form doubt = has(kComma) ? kComma : has(kEitherComma) ? kEitherComma : kEitherPoint;
  if (!has(doubt)) return std::nullopt;
  // A program that writes 500 without a fraction would not write 100 as 100.000.
  const bool may_group = has(kRoundEither) && has(kShortInteger) && !has(kLongInteger);
  if (doubt != kComma && conventions.has_decimal_point && !conventions.has_decimal_comma && !may_group) return std::nullopt;
  const bool suggests_point = !conventions.has_semicolons || conventions.has_decimal_point || has(kLongInteger);
  if (doubt == kEitherPoint && (conventions.has_only_commas || (suggests_point && !conventions.has_decimal_comma))) {
    verdict.guess = fmt::format("{} has a decimal point; if it groups thousands, set csv.decimal_separator=comma", example(doubt).text);
    return std::nullopt;
  }
  if (doubt != kComma && conventions.has_decimal_comma && !conventions.has_decimal_point && conventions.has_semicolons) {
    separator = ',';
    return std::nullopt;
  }
  separator = '\0';
  const Example& cell = example(doubt);
  verdict.tie = Problem(cell.place.line, fmt::format("the decimal separator of {} is uncertain", cell.text),
                        {{"numbers are written like 1,234.5", {"csv.decimal_separator=point"}},
                         {"numbers are written like 1.234,5", {"csv.decimal_separator=comma"}}});
  verdict.tie_file = without_directory(cell.place.file_name());
  return doubt;
}

std::optional<ColumnSurvey::Form> ColumnSurvey::choose_order(const Conventions& conventions, const CsvOptions& options,
                                                             Verdict& verdict) const {
  unsigned& orders = verdict.spelling.date_orders;
  if (options.date_order != DateOrder::kAuto) {
    orders = kOrderNames[static_cast<std::size_t>(options.date_order) - 1].order;
    return (orders & orders_) != 0 ? std::nullopt : std::optional(has(kOtherOrder) ? kOtherOrder : kOrdered);
  }
  const std::optional<Form> century = has(kShortYear) ? std::optional(kShortYear) : std::nullopt;
  if (!has(kOrdered)) return century;
  orders = orders_;
  if ((orders & conventions.date_orders) != 0) orders &= conventions.date_orders;
  // No country writes the month first with dots.
  if (!has(kUndotted) && orders == (kDayFirst | kMonthFirst)) orders = kDayFirst;
  std::vector<Choice> choices;
  for (const OrderName& name : kOrderNames) {
    if (orders == name.order) verdict.guess = name.text;
    if (((orders == 0 ? kDayFirst | kMonthFirst : orders) & name.order) != 0)
      choices.push_back({name.text, {fmt::format("csv.date_order={}", name.setting)}});
  }
  if (std::has_single_bit(orders)) return century;
  const Example& cell = example(orders == 0 ? kOtherOrder : kOrdered);
  const char* const cause = orders == 0 ? "has another order than the dates before it" : "can be read in more than one order";
  verdict.tie = Problem(cell.place.line, fmt::format("the date {} {}", cell.text, cause), choices);
  verdict.tie_file = without_directory(cell.place.file_name());
  return cell.form;
}

std::optional<ColumnSurvey::Form> ColumnSurvey::choose_number(const Conventions& conventions, const CsvOptions& options,
                                                              Verdict& verdict) const {
  const bool has_comma = verdict.spelling.decimal_separator == ',';
  const Digits& digits = digits_[has_comma ? 1 : 0];
  if (has(kCode) && digits.scale == 0 && !has(kExponent) && !has(kSigned)) return kCode;
  if (options.decimal_separator == DecimalSeparator::kAuto) {
    // 1,2 may be a list, and 192.168.100.200 or 612 345 678 an identifier.
    if (has(kComma) && !conventions.has_semicolons && !has(kGrouped)) return kComma;
    if (has(kGrouped) && digits.scale == 0 && !has(has_comma ? kEitherPoint : kEitherComma)) return kGrouped;
  }
  if (has(kHuge) && (has(kInexact) || !has(kExponent))) return kHuge;
  verdict.type = {.kind = has(kHuge) ? TypeKind::kDouble : TypeKind::kInt64};
  if (!has(kHuge) && !digits.is_int64) verdict.type = {.kind = TypeKind::kDecimal, .precision = kDecimalDigitsMax, .scale = digits.scale};
  return std::nullopt;
}

ColumnSurvey::Verdict ColumnSurvey::conclude_values(const Conventions& conventions, const CsvOptions& options) const {
  Verdict verdict;
  const std::optional<Form> not_number = choose_separator(conventions, options, verdict);
  if (options.decimal_separator == DecimalSeparator::kAuto && !not_number && (verdict.spelling.decimal_separator == ',' || has(kGrouped)))
    verdict.guess = verdict.spelling.decimal_separator == ',' ? "numbers are written like 1.234,5" : "numbers are written like 1,234.5";
  const std::optional<Form> not_time = choose_order(conventions, options, verdict);
  std::vector<Form> kinds;
  for (const Example& each : examples_) {
    if (conventions.keeps_type && each.form == kEmpty) continue;
    if ((conventions.keeps_type || is_sheet_) && each.form == kDate && has(kTimestamp)) continue;
    // Only text can tell a null from an empty string.
    if (each.form < kEmpty || (each.form == kEmpty && has_null_)) kinds.push_back(each.form);
  }
  const bool is_json = has_json_value_ || has_json_string_;
  verdict.spelling.is_base64 = has_json_string_ && is_base64_;
  verdict.spelling.is_iso = !kinds.empty() && !has(kText) && !has(kRespelt);
  if (has(kNested)) return {.type = {.kind = TypeKind::kJson}, .spelling = {.is_free_form = true}};
  const bool has_typed = std::ranges::any_of(kinds, [](Form form) { return form != kText && form != kEmpty; });
  if (!has_typed || (!is_json && !options.infer_types)) return verdict;
  std::optional<Form> obstacle = kinds.front() == kNumber ? not_number : not_time;
  if (kinds.size() > 1) obstacle = has(kText) ? kText : kinds.front() == kEmpty ? kEmpty : kinds[1];
  if (!obstacle && kinds.front() == kNumber) obstacle = choose_number(conventions, options, verdict);
  if (obstacle == kHuge && is_json) {
    verdict.type = {.kind = TypeKind::kDecimal};
    verdict.spelling.is_free_form = true;
  } else if (obstacle) {
    verdict.spelling.is_free_form = has_json_value_;
    if (has_json_string_ && !has_json_value_ && kinds.front() == kText) return verdict;
    verdict.forced_by = example_json(*obstacle);
  } else if (kinds.front() == kTimestamp || kinds.front() == kZoned) {
    verdict.type = {.kind = has(kZoned) ? TypeKind::kTimestampTz : TypeKind::kTimestamp, .scale = 6};
  } else if (kinds.front() != kNumber) {
    verdict.type = {.kind = has(kDate) ? TypeKind::kDate : TypeKind::kBool};
  }
  return verdict;
}

ColumnSurvey::Verdict ColumnSurvey::conclude(const Conventions& conventions, const CsvOptions& options) const {
  Verdict verdict = conclude_values(conventions, options);
  if (forms_ == 1U << kClock && options.infer_types && !described_)
    return {.type = {.kind = TypeKind::kTime, .scale = 6}, .spelling = {.found = TypeKind::kTime}};
  if (has(kClock) || (has(kMissing) && !values::is_number_kind(verdict.type.kind))) {
    verdict = with_words_as_text().conclude(conventions, options);
    verdict.is_missing = (forms_ & ~(1U << kEmpty)) == 1U << kMissing && !described_;
    return verdict;
  }
  if (has(kMissing)) {
    verdict.spelling.has_missing_words = true;
    verdict.guess += fmt::format("{}\"{}\" is read as null", verdict.guess.empty() ? "" : "; ", example(kMissing).text);
  }
  verdict.is_typed_by_option =
      verdict.type.kind != TypeKind::kString && ((has_null_word_ && !options.null_values.empty()) ||
                                                 conclude_values(conventions, {.infer_types = true}).type.kind == TypeKind::kString);
  if (described_ && described_->kind != TypeKind::kUnknown) {
    verdict.type = forms_ == 0 ? *described_ : values::common_type(*described_, verdict.type).value_or(Type{.kind = TypeKind::kString});
    verdict.spelling.is_iso = false;
    if (!has(kNumber) && options.decimal_separator == DecimalSeparator::kAuto) verdict.spelling.decimal_separator = '\0';
  }
  if (verdict.type.kind == TypeKind::kString) {
    const std::array kinds{has(kNumber), has(kBoolean), has(kDate) || has(kTimestamp) || has(kZoned)};
    verdict.has_text = has(kText) || described_ == verdict.type || std::ranges::count(kinds, true) > 1;
    if (has(kPadded)) verdict.padded = example_json(kPadded);
    if (has(kCode) && digits_[0].scale == 0 && !has(kExponent) && !has(kSigned)) verdict.code = example_json(kCode);
  }
  verdict.is_null = (has_json_null_ || has_null_) && !has_json_string_ && forms_ == 0 && !described_;
  const bool is_described = described_ && described_->kind != TypeKind::kUnknown;
  verdict.is_empty = (forms_ & ~(1U << kEmpty)) == 0 && !has_json_string_ && !is_described && (options.infer_types || has_json_null_);
  verdict.spelling.is_free_form = verdict.spelling.is_free_form || (verdict.is_null && !has_null_);
  verdict.spelling.found = verdict.type.kind;
  verdict.spelling.is_plain = values::is_number_kind(verdict.type.kind) && !described_ && !has(kUnusual) && !has(kMissing) &&
                              verdict.spelling.decimal_separator == '.';
  return verdict;
}

std::optional<Problem> ColumnSurvey::find_conflict(bool has_numbers, const Conventions& conventions, const CsvOptions& options) const {
  Verdict verdict;
  std::optional<Form> form = has_numbers ? choose_separator(conventions, options, verdict) : choose_order(conventions, options, verdict);
  if (verdict.tie || !form || form == kShortYear) return verdict.tie;
  if (!has_numbers && has(kDecisive) && (form == kOrdered || example(*form).text.empty())) form = kDecisive;
  const Example& cell = example(*form);
  return Problem(cell.place.line,
                 fmt::format("{} has another {} than earlier values; correct the file, or set csv.{} for the unread rows", cell.text,
                             has_numbers ? "decimal separator" : "order", has_numbers ? "decimal_separator" : "date_order"));
}

}  // namespace sluice::readers
