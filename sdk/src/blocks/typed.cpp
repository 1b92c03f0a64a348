// SPDX-License-Identifier: Apache-2.0
#include <sluice/blocks/typed.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include <sluice/change/postgres_oids.hpp>

#include "format.hpp"

namespace sluice::blocks {
namespace {

constexpr std::size_t kNumberTextBytesMax = 32;

std::size_t numeric_bound(std::string_view bytes) {
  using enum Numeric::Sign;
  if (bytes.size() < Numeric::kHeaderBytes) return 0;
  const Numeric number(bytes);
  if (bytes.size() != Numeric::kHeaderBytes + (2 * static_cast<std::size_t>(number.count))) return 0;
  if (!number.is_finite()) {
    const bool is_known = number.sign == kNan || number.sign == kInfinity || number.sign == kMinusInfinity;
    return is_known ? std::string_view(R"("-Infinity")").size() : 0;
  }
  if (number.count == 0 ? number.weight != 0 : number.group(number.weight) == 0) return 0;
  for (int i = 0; i < number.count; ++i) {
    if (number.group(number.weight - i) > 9999) return 0;
  }
  const int digits = (4 * (std::max(number.weight, 0) + 1)) + number.scale;
  return static_cast<std::size_t>(digits) + std::string_view(R"("-.")").size();
}

// Whether a positive decimal in scientific notation lies exactly halfway between two values of the type. It must be an integer.
template <typename Real>
bool is_halfway(std::string_view text) {
  constexpr int kBits = std::numeric_limits<Real>::digits + 1;
  const std::size_t mark = text.find('e');
  int zeros = 0;
  std::from_chars(text.data() + mark + 2, text.data() + text.size(), zeros);
  std::uint64_t odd = 0;
  for (const char digit : text.substr(0, mark)) {
    if (digit != '.') odd = (odd * 10) + static_cast<unsigned>(digit - '0');
  }
  if (mark > 1) zeros -= static_cast<int>(mark - 2);
  odd >>= std::countr_zero(odd);
  for (; zeros > 0 && odd >> kBits == 0; --zeros) odd *= 5;
  return zeros == 0 && odd >> (kBits - 1) == 1;
}

// Prints one value. It may overwrite kNumberTextBytesMax bytes after the text.
class ValuePrinter {
 public:
  ValuePrinter(char* to, bool as_json) : begin_(to), to_(to), as_json_(as_json) {}

  Cell print(Encoding encoding, std::string_view bytes) {
    value(encoding, bytes);
    return {kind_, {begin_, to_}};
  }

 private:
  void value(Encoding encoding, std::string_view bytes) {
    switch (encoding) {
      case Encoding::kText:
        return;
      case Encoding::kBool:
        kind_ = CellKind::kBare;
        if (!as_json_) return put(bytes[0] != 0 ? 't' : 'f');
        return bytes[0] != 0 ? put("true") : put("false");
      case Encoding::kInt16:
        return bare(read_big_endian<std::int16_t>(bytes.data()));
      case Encoding::kInt32:
        return bare(read_big_endian<std::int32_t>(bytes.data()));
      case Encoding::kInt64:
        return bare(read_big_endian<std::int64_t>(bytes.data()));
      case Encoding::kFloat:
        return real(read_big_endian<float>(bytes.data()), 1e-4F, 1e6F);
      case Encoding::kDouble:
        return real(read_big_endian<double>(bytes.data()), 1e-4, 1e15);
      case Encoding::kNumeric:
        return numeric(Numeric(bytes));
      case Encoding::kDate:
        return date(read_big_endian<std::int32_t>(bytes.data()));
      case Encoding::kTime:
        return clock(read_big_endian<std::uint64_t>(bytes.data()));
      case Encoding::kTimestamp:
      case Encoding::kTimestampTz:
        return timestamp(read_big_endian<std::int64_t>(bytes.data()), encoding == Encoding::kTimestampTz);
      case Encoding::kUuid:
        for (const std::size_t size : {4U, 2U, 2U, 2U}) {
          hex(bytes.substr(0, size));
          put('-');
          bytes.remove_prefix(size);
        }
        return hex(bytes);
      case Encoding::kBytes:
        put("\\x");
        return hex(bytes);
    }
  }

  void put(char c) { *to_++ = c; }
  void put(std::string_view text) { to_ = std::copy(text.begin(), text.end(), to_); }
  void number(auto... arguments) { to_ = std::to_chars(to_, to_ + kNumberTextBytesMax, arguments...).ptr; }
  void bare(auto... arguments) {
    kind_ = CellKind::kBare;
    number(arguments...);
  }
  void two_digits(std::uint64_t value) {
    const std::array digits{static_cast<char>('0' + (value / 10)), static_cast<char>('0' + (value % 10))};
    put({digits.data(), digits.size()});
  }
  void four_digits(std::uint64_t value) {
    two_digits(value / 100);
    two_digits(value % 100);
  }
  void hex(std::string_view bytes) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    for (const char byte : bytes) {
      const std::array digits{kDigits[static_cast<std::uint8_t>(byte) / 16U], kDigits[static_cast<std::uint8_t>(byte) % 16U]};
      put({digits.data(), digits.size()});
    }
  }

  // PostgreSQL prints the shortest text that is nearer to the value than to any other. to_chars also accepts a tie, such as 1e23.
  template <typename Real>
  void real(Real value, Real plain_min, Real plain_end) {
    using Limits = std::numeric_limits<Real>;
    if (std::isnan(value)) return put("NaN");
    if (std::signbit(value)) put('-');
    value = std::abs(value);
    if (std::isinf(value)) return put("Infinity");
    if (value == 0 || (value >= plain_min && value < plain_end)) return bare(value, std::chars_format::fixed);
    char* const start = to_;
    bare(value, std::chars_format::scientific);
    if (value < static_cast<Real>(std::uint64_t{1} << Limits::digits)) return;
    // More digits never move the text away from the value.
    int precision = std::max(static_cast<int>(std::find(start, to_, 'e') - start) - 1, 1);
    for (; precision < Limits::max_digits10 && is_halfway<Real>({start, to_}); ++precision) {
      to_ = start;
      number(value, std::chars_format::scientific, precision);
    }
  }

  void numeric(const Numeric& value) {
    using enum Numeric::Sign;
    if (value.sign == kMinus || value.sign == kMinusInfinity) put('-');
    if (!value.is_finite()) return value.sign == kNan ? put("NaN") : put("Infinity");
    number(value.group(std::max(value.weight, 0)));
    for (int power = value.weight - 1; power >= 0; --power) four_digits(value.group(power));
    if (value.scale == 0) return;
    put('.');
    char* const end = to_ + value.scale;
    for (int power = -1; to_ < end; --power) four_digits(value.group(power));
    to_ = end;
  }

  // Returns the year, where 0 is 1 BC. The arithmetic is Howard Hinnant's civil_from_days, whose eras begin on 1 March.
  std::int64_t calendar_day(std::int64_t days) {
    constexpr std::int64_t kEraDays = 146'097;
    days -= 31 + 29;
    const std::int64_t era = (days >= 0 ? days : days - kEraDays + 1) / kEraDays;
    const auto day_of_era = static_cast<std::uint32_t>(days - (era * kEraDays));
    const std::uint32_t year_of_era = (day_of_era - (day_of_era / 1460) + (day_of_era / 36'524) - (day_of_era / 146'096)) / 365;
    const std::uint32_t day_of_year = day_of_era - ((365 * year_of_era) + (year_of_era / 4) - (year_of_era / 100));
    const std::uint32_t month = ((5 * day_of_year) + 2) / 153;
    const std::int64_t year = 2000 + (era * 400) + year_of_era + (month >= 10 ? 1 : 0);
    const auto shown = static_cast<std::uint64_t>(year > 0 ? year : 1 - year);
    shown > 9999 ? number(shown) : four_digits(shown);
    put('-');
    two_digits(month < 10 ? month + 3 : month - 9);
    put('-');
    two_digits(day_of_year - (((153 * month) + 2) / 5) + 1);
    return year;
  }

  void date(std::int32_t days) {
    if (days == INT32_MIN || days == INT32_MAX) return days < 0 ? put("-infinity") : put("infinity");
    if (calendar_day(days) <= 0) put(" BC");
  }

  void clock(std::uint64_t us) {
    const std::uint64_t seconds = us / 1'000'000;
    const std::uint64_t fraction = us % 1'000'000;
    seconds / 3600 > 99 ? number(seconds / 3600) : two_digits(seconds / 3600);
    put(':');
    two_digits(seconds / 60 % 60);
    put(':');
    two_digits(seconds % 60);
    if (fraction == 0) return;
    put('.');
    two_digits(fraction / 10'000);
    four_digits(fraction % 10'000);
    while (to_[-1] == '0') --to_;
  }

  void timestamp(std::int64_t us, bool is_zoned) {
    if (us == INT64_MIN || us == INT64_MAX) return date(us < 0 ? INT32_MIN : INT32_MAX);
    const std::int64_t rest = us % kDayMicroseconds;
    const std::int64_t year = calendar_day((us / kDayMicroseconds) - (rest < 0 ? 1 : 0));
    const bool is_iso = as_json_ && year > 0 && year <= 9999;
    put(is_iso ? 'T' : ' ');
    clock(static_cast<std::uint64_t>(rest < 0 ? rest + kDayMicroseconds : rest));
    if (is_zoned) is_iso ? put('Z') : put("+00");
    if (year <= 0) put(" BC");
  }

  char* begin_;
  char* to_;
  bool as_json_;
  CellKind kind_ = CellKind::kQuoted;
};

Cell print_value(Encoding encoding, std::string_view bytes, bool as_json, std::string& buffer) {
  const std::size_t size = expansion_bound(encoding, bytes) + kNumberTextBytesMax;
  if (buffer.size() < size) buffer.resize(size);
  return ValuePrinter(buffer.data(), as_json).print(encoding, bytes);
}

}  // namespace

Encoding encoding_of(std::uint32_t type_oid) {
  // In the order of Encoding.
  static constexpr std::array kTypes{oid::kText,    oid::kBool, oid::kInt2, oid::kInt4,      oid::kInt8,        oid::kFloat4, oid::kFloat8,
                                     oid::kNumeric, oid::kDate, oid::kTime, oid::kTimestamp, oid::kTimestampTz, oid::kUuid,   oid::kBytea};
  const auto index = std::find(kTypes.begin(), kTypes.end(), type_oid) - kTypes.begin();
  return index == std::ssize(kTypes) ? Encoding::kText : static_cast<Encoding>(index);
}

std::size_t expansion_bound(Encoding encoding, std::string_view bytes) {
  // In the order of Encoding. They hold for any bytes, also beyond the range of PostgreSQL's type.
  static constexpr std::array<std::uint8_t, 13> kBounds{0, 5, 6, 11, 20, 15, 24, 0, 18, 25, 33, 36, 38};
  if (encoding == Encoding::kNumeric) return numeric_bound(bytes);
  if (encoding == Encoding::kBytes) return (2 * bytes.size()) + std::string_view(R"("\\x")").size();
  return bytes.size() == fixed_size(encoding) ? kBounds[static_cast<std::size_t>(encoding)] : 0;
}

bool is_typed_cell(Encoding encoding, std::string_view bytes) {
  return is_allowed_expansion(expansion_bound(encoding, bytes), bytes.size());
}

Cell text_cell(Encoding encoding, std::string_view bytes, std::string& buffer) {
  return print_value(encoding, bytes, /*as_json=*/true, buffer);
}

std::string_view postgres_text(Encoding encoding, std::string_view bytes, std::string& buffer) {
  return print_value(encoding, bytes, /*as_json=*/false, buffer).text;
}

}  // namespace sluice::blocks
