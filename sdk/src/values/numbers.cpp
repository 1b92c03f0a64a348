// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/numbers.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstring>
#include <limits>

namespace sluice::values {
namespace {

std::size_t skip_digits(std::string_view text, std::size_t at) {
  while (at < text.size() && text[at] >= '0' && text[at] <= '9') ++at;
  return at;
}

// Reads text such as e-12. A longer exponent is capped far outside every type's range.
std::optional<std::int64_t> parse_exponent(std::string_view text) {
  constexpr std::int64_t kExponentCap = std::int64_t{1} << 56;
  if (text.size() < 2 || (text[0] != 'e' && text[0] != 'E')) return std::nullopt;
  const std::size_t start = text[1] == '+' || text[1] == '-' ? 2 : 1;
  if (start == text.size() || skip_digits(text, start) != text.size()) return std::nullopt;
  std::int64_t exponent = 0;
  for (const char digit : text.substr(start)) exponent = std::min((exponent * 10) + (digit - '0'), kExponentCap);
  return text[1] == '-' ? -exponent : exponent;
}

template <typename Real>
std::optional<Real> parse_real(std::string_view text) {
  using Limits = std::numeric_limits<Real>;
  const auto number = split_number(text);
  if (!number) {
    if (text == "NaN") return Limits::quiet_NaN();
    if (text == "Infinity" || text == "-Infinity") return text[0] == '-' ? -Limits::infinity() : Limits::infinity();
    return std::nullopt;
  }
  Real value = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc()) return std::nullopt;
  if (number->count == 0 || (number->count <= Limits::digits10 && std::isnormal(value))) return value;
  std::array<char, 128> buffer{};
  const auto prints_same = [&](auto... precision) {
    const auto [end, error] =
        std::to_chars(buffer.data(), buffer.data() + buffer.size(), value, std::chars_format::scientific, precision...);
    const auto printed = error == std::errc() ? split_number({buffer.data(), end}) : std::nullopt;
    return printed && number->has_same_magnitude(*printed);
  };
  if (prints_same() || (number->count < 100 && prints_same(static_cast<int>(number->count) - 1))) return value;
  return std::nullopt;
}

// An integer may be an id, so its trailing zeros are digits too.
template <typename Real>
std::optional<Real> parse_exact_real(std::string_view text) {
  const auto value = parse_real<Real>(text);
  if (!value || !std::isfinite(*value) || text.size() <= std::numeric_limits<Real>::digits10 ||
      text.find_first_of(".eE") != std::string_view::npos)
    return value;
  std::array<char, 320> buffer{};
  const char* const end = std::to_chars(buffer.data(), buffer.data() + buffer.size(), *value, std::chars_format::fixed, 0).ptr;
  return std::string_view(buffer.data(), end) == text ? value : std::nullopt;
}

}  // namespace

std::optional<Number> split_number(std::string_view text, NumberSyntax syntax) {
  Number number{.negative = text.starts_with('-')};
  if (number.negative) text.remove_prefix(1);
  const std::size_t point = skip_digits(text, 0);
  const std::size_t end = point < text.size() && text[point] == '.' ? skip_digits(text, point + 1) : point;
  const std::size_t fraction = end > point ? end - point - 1 : 0;
  if (syntax == NumberSyntax::kSql ? point + fraction == 0 : point == 0 || end == point + 1) return std::nullopt;
  if (syntax == NumberSyntax::kJson && point > 1 && text[0] == '0') return std::nullopt;
  if (end < text.size()) {
    const auto exponent = parse_exponent(text.substr(end));
    if (!exponent) return std::nullopt;
    number.exponent = *exponent;
    number.written_exponent = exponent;
  }
  number.written_scale = std::max<std::int64_t>(static_cast<std::int64_t>(fraction) - number.exponent, 0);
  std::size_t first = 0;
  std::size_t last = end;
  while (first < end && (text[first] == '0' || first == point)) ++first;
  if (first == end)
    return Number{.negative = number.negative, .written_scale = number.written_scale, .written_exponent = number.written_exponent};
  while (text[last - 1] == '0' || last - 1 == point) --last;
  number.digits = text.substr(first, last - first);
  number.count = static_cast<std::int64_t>(number.digits.size()) - (first < point && point < last ? 1 : 0);
  number.exponent += static_cast<std::int64_t>(point) - static_cast<std::int64_t>(last) + (last > point ? 1 : 0);
  return number;
}

bool Number::has_same_magnitude(const Number& other) const {
  if (count != other.count || exponent != other.exponent) return false;
  for (std::size_t i = 0, j = 0; i < digits.size(); ++i, ++j) {
    if (digits[i] == '.') ++i;
    if (other.digits[j] == '.') ++j;
    if (digits[i] != other.digits[j]) return false;
  }
  return true;
}

bool is_non_finite(std::string_view text) {
  return text == "NaN" || text == "Infinity" || text == "-Infinity";
}

void append_rounded(const Number& number, std::int64_t scale, std::string& out) {
  const std::size_t point = number.digits.find('.');
  const auto digit_at = [&](std::int64_t power) {
    const std::int64_t index = number.whole_digits() - 1 - power;
    if (index < 0 || index >= number.count) return '0';
    const auto at = static_cast<std::size_t>(index);
    return number.digits[at < point ? at : at + 1];
  };
  // The digits are written from the lowest, for the carry.
  const std::size_t start = out.size();
  bool carry = digit_at(-scale - 1) >= '5';
  const bool is_zero = number.count == 0 || (!carry && number.whole_digits() <= -scale);
  const std::int64_t end = is_zero ? 1 : std::max<std::int64_t>(number.whole_digits(), 1);
  for (std::int64_t power = std::min<std::int64_t>(-scale, 0); power < end || carry; ++power) {
    if (power == 0 && scale > 0) out += '.';
    char digit = power < -scale ? '0' : digit_at(power);
    if (carry && power >= -scale) {
      carry = digit == '9';
      digit = carry ? '0' : static_cast<char>(digit + 1);
    }
    out += digit;
  }
  if (number.negative && !is_zero) out += '-';
  std::reverse(out.begin() + static_cast<std::ptrdiff_t>(start), out.end());
}

std::optional<Int128> parse_decimal(std::string_view text, int precision, int scale) {
  const auto number = split_number(text);
  if (!number) return std::nullopt;
  if (number->count == 0) return 0;
  const std::int64_t zeros = number->exponent + scale;
  if (zeros < 0 || number->count + zeros > precision) return std::nullopt;
  Int128 value = 0;
  for (const char digit : number->digits) {
    if (digit != '.') value = (value * 10) + (digit - '0');
  }
  for (std::int64_t i = 0; i < zeros; ++i) value *= 10;
  return number->negative ? -value : value;
}

std::optional<std::int64_t> parse_integer(std::string_view text) {
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error == std::errc() && end == text.data() + text.size()) return value;
  const auto wide = parse_decimal(text, 19, 0);
  if (!wide || *wide < INT64_MIN || *wide > INT64_MAX) return std::nullopt;
  return static_cast<std::int64_t>(*wide);
}

std::optional<double> parse_double(std::string_view text) {
  return parse_exact_real<double>(text);
}

std::optional<float> parse_float(std::string_view text) {
  return parse_exact_real<float>(text);
}

void append_decimal(std::string_view bytes, int scale, std::string& out) {
  std::array<std::uint32_t, 8> words{};
  std::size_t count = bytes.size() / 4;
  std::memcpy(words.data(), bytes.data(), bytes.size());
  if (words[count - 1] >> 31 != 0) {
    out += '-';
    bool carry = true;
    for (std::size_t i = 0; i < count; ++i) {
      words[i] = ~words[i] + (carry ? 1 : 0);
      carry = carry && words[i] == 0;
    }
  }
  const std::size_t start = out.size();
  const bool is_plain = scale >= 0 && scale <= 100;
  const std::size_t fraction = is_plain ? static_cast<std::size_t>(scale) : 0;
  for (std::size_t digits = 0; count > 0 || digits <= fraction; ++digits) {
    std::uint64_t rest = 0;
    for (std::size_t i = count; i-- > 0;) {
      rest = rest << 32 | words[i];
      words[i] = static_cast<std::uint32_t>(rest / 10);
      rest %= 10;
    }
    while (count > 0 && words[count - 1] == 0) --count;
    if (digits == fraction && fraction > 0) out += '.';
    out += static_cast<char>('0' + rest);
  }
  std::reverse(out.begin() + static_cast<std::ptrdiff_t>(start), out.end());
  if (!is_plain) out.append("e").append(std::to_string(-std::int64_t{scale}));
}

}  // namespace sluice::values
