// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/notation.hpp>
#include <sluice/values/scalars.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include <sluice/values/bytes.hpp>
#include <sluice/values/times.hpp>

namespace sluice::values {
namespace {

// PostgreSQL's limits.
constexpr std::int64_t kWholeDigitsMax = 131'072;
constexpr std::int64_t kFractionDigitsMax = 16'383;
// Within those of IEEE decimal128.
constexpr std::int64_t kFloatingExponentMax = 6'111;

Fit replace_with_null(Value& out) {
  out.reset();
  return Fit::kReplaced;
}

Fit exact_or_rounded(bool is_exact) {
  return is_exact ? Fit::kExact : Fit::kRounded;
}

Fit decode_bool(std::string_view text, Value& out) {
  out.integer = text == "true" || text == "t" || text == "1" ? 1 : 0;
  return out.integer != 0 || text == "false" || text == "f" || text == "0" ? Fit::kExact : replace_with_null(out);
}

Fit decode_integer(std::string_view text, const Storage& storage, Value& out) {
  constexpr int kInt64Digits = 19;
  std::optional<std::int64_t> integer = parse_integer(text);
  const bool is_exact = integer.has_value();
  if (const auto number = is_exact ? std::nullopt : split_number(text); number && number->whole_digits() <= kInt64Digits) {
    append_rounded(*number, 0, out.text);
    integer = parse_integer(out.text);
  }
  std::int64_t limit = storage.kind == TypeKind::kInt32 ? INT32_MAX : INT64_MAX;
  if (storage.kind == TypeKind::kInt16) limit = INT16_MAX;
  if (!integer || *integer > std::min(limit, storage.max) || *integer < std::max(-limit - 1, storage.min)) return replace_with_null(out);
  out.integer = *integer;
  return exact_or_rounded(is_exact);
}

template <typename Real>
Fit decode_real(std::string_view text, std::optional<Real> exact, const Storage& storage, Value& out) {
  if (exact) {
    out.real = static_cast<double>(*exact);
    return storage.has_non_finite || std::isfinite(*exact) ? Fit::kExact : replace_with_null(out);
  }
  const auto number = split_number(text);
  if (!number) return replace_with_null(out);
  Real nearest = 0;  // stays 0 after an underflow
  const bool is_in_range = std::from_chars(text.data(), text.data() + text.size(), nearest).ec == std::errc();
  out.real = static_cast<double>(nearest);
  return is_in_range || number->whole_digits() <= 0 ? Fit::kRounded : replace_with_null(out);
}

Fit decode_decimal(std::string_view text, const Storage& storage, Value& out) {
  const auto number = split_number(text);
  if (!number) {
    out.text = text;
    return storage.precision == 0 && storage.has_non_finite && is_non_finite(text) ? Fit::kExact : replace_with_null(out);
  }
  std::int64_t whole_max = kWholeDigitsMax;
  std::int64_t scale = std::min(number->written_scale, kFractionDigitsMax);
  if (storage.precision > 0) {
    whole_max = storage.precision - storage.scale;
    scale = storage.scale;
  } else if (storage.significant_digits > 0) {
    whole_max = kFloatingExponentMax;
    scale = std::min({scale, kFloatingExponentMax, storage.significant_digits - number->whole_digits()});
  }
  if (number->whole_digits() > whole_max) return replace_with_null(out);
  append_rounded(*number, scale, out.text);
  if (number->scale() <= scale) return Fit::kExact;
  // Rounding up can add a digit.
  return split_number(out.text).value_or(Number()).whole_digits() > whole_max ? replace_with_null(out) : Fit::kRounded;
}

Int128 unit_nanoseconds(int digits) {
  constexpr int kNanosecondDigits = 9;
  return counts_per_second(kNanosecondDigits - digits);
}

Fit store_moment(const Moment& moment, const Storage& storage, Value& out) {
  const bool is_date = storage.kind == TypeKind::kDate;
  const std::int64_t infinity = is_date ? INT32_MAX : INT64_MAX;
  out.scale = storage.scale;
  if (moment.infinity != 0) {
    out.integer = std::clamp(moment.infinity * infinity, storage.min, storage.max);
    return out.integer == moment.infinity * infinity ? Fit::kExact : Fit::kReplaced;
  }
  const Int128 unit = is_date ? unit_nanoseconds(0) * kDaySeconds : unit_nanoseconds(storage.scale);
  Int128 count = moment.nanoseconds / unit;
  if (count * unit > moment.nanoseconds) --count;
  out.integer =
      static_cast<std::int64_t>(std::clamp<Int128>(count, std::max(storage.min, 1 - infinity), std::min(storage.max, infinity - 1)));
  if (out.integer != count) return Fit::kReplaced;
  return exact_or_rounded(!moment.is_rounded && count * unit == moment.nanoseconds);
}

Fit decode_moment(std::string_view text, const Storage& storage, Value& out) {
  std::optional<Moment> moment = storage.kind == TypeKind::kTime ? parse_clock(text) : parse_moment(text);
  if (const auto count = moment || storage.count_digits < 0 ? std::nullopt : parse_integer(text))
    moment = Moment{.nanoseconds = *count * unit_nanoseconds(storage.count_digits)};
  return moment ? store_moment(*moment, storage, out) : replace_with_null(out);
}

Fit decode_bytes(std::string_view text, Value& out) {
  const bool is_valid = text.starts_with("\\x") ? decode_hex(text.substr(2), out.text) : decode_base64(text, out.text);
  return is_valid ? Fit::kExact : replace_with_null(out);
}

Fit decode_uuid(std::string_view text, Value& out) {
  if (!is_uuid(text)) return replace_with_null(out);
  // Digits and hyphens already have this bit.
  for (const char c : text) out.text += static_cast<char>(c | 0x20);
  return Fit::kExact;
}

Fit decode_plain(std::string_view text, const Storage& storage, Value& out) {
  using enum TypeKind;
  out.reset(storage.kind);
  switch (storage.kind) {
    case kBool:
      return decode_bool(text, out);
    case kInt16:
    case kInt32:
    case kInt64:
      return decode_integer(text, storage, out);
    case kFloat:
      return decode_real(text, parse_float(text), storage, out);
    case kDouble:
      return decode_real(text, parse_double(text), storage, out);
    case kDecimal:
      return decode_decimal(text, storage, out);
    case kDate:
    case kTime:
    case kTimestamp:
    case kTimestampTz:
      return decode_moment(text, storage, out);
    case kBinary:
      return decode_bytes(text, out);
    case kUuid:
      return decode_uuid(text, out);
    case kUnknown:
    case kOther:
    case kString:
      if (!storage.names.empty() && std::ranges::find(storage.names, text) == storage.names.end()) return replace_with_null(out);
      out.kind = kString;
      out.text = text;
      return Fit::kExact;
    default:
      return replace_with_null(out);
  }
}

Fit decode_notation(std::string_view text, const Storage& storage, Value& out) {
  if (text == "infinity" || text == "-infinity")
    return std::max(Fit::kRespelled, decode_plain(text.starts_with('-') ? "-Infinity" : "Infinity", storage, out));
  const std::optional<Int128> count = parse_notation(text, storage.notation);
  if (!count) return replace_with_null(out);
  append_notation(*count, storage.notation, out.text.erase());
  const Fit spelling = out.text == text ? Fit::kExact : Fit::kRespelled;
  append_decimal({reinterpret_cast<const char*>(&*count), sizeof(Int128)}, notation_scale(storage.notation), out.text.erase());
  std::array<char, 64> number{};
  const std::size_t size = out.text.copy(number.data(), number.size());
  return std::max(spelling, decode_plain({number.data(), size}, storage, out));
}

}  // namespace

Fit decode_scalar(std::string_view text, const Storage& storage, Value& out) {
  return storage.notation ? decode_notation(text, storage, out) : decode_plain(text, storage, out);
}

}  // namespace sluice::values
