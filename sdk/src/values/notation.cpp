// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/notation.hpp>

#include <algorithm>
#include <array>
#include <charconv>

#include <sluice/values/widening.hpp>

namespace sluice::values {
namespace {

constexpr int kSpanScale = 6;
constexpr int kCountDigitsMax = 22;  // of the longest interval in microseconds
constexpr std::string_view kDecimalDigits = "0123456789";
constexpr Int128 kMicrosecondPs = 1'000'000;
constexpr Int128 kSecondUs = 1'000'000;
constexpr Int128 kMinuteUs = 60 * kSecondUs;
constexpr Int128 kHourUs = 60 * kMinuteUs;
constexpr Int128 kDayUs = 24 * kHourUs;
// PostgreSQL compares intervals with these lengths.
constexpr Int128 kMonthUs = 30 * kDayUs;
constexpr Int128 kYearUs = 12 * kMonthUs;

// Removes the text up to the separator, and the separator.
std::string_view take_part(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

std::optional<Int128> parse_in_base(std::string_view text, int base) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return error == std::errc() && end == text.data() + text.size() ? std::optional<Int128>(number) : std::nullopt;
}

// Only seconds may have a fraction.
bool add_units(std::string_view amount, Int128 unit_us, Int128& total) {
  if (amount.starts_with('+')) amount.remove_prefix(1);
  const bool are_seconds = unit_us == kSecondUs;
  const std::optional<Int128> count = parse_decimal(amount, kCountDigitsMax, are_seconds ? kSpanScale : 0);
  total += count.value_or(0) * (are_seconds ? 1 : unit_us);
  return count && unit_us != 0;
}

// Reads hours with an optional sign, minutes and seconds.
bool add_elapsed(std::string_view text, Int128& total) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  if (text.find_first_not_of("0123456789:.") != std::string_view::npos) return false;
  Int128 length = 0;
  for (const Int128 unit : {kHourUs, kMinuteUs, kSecondUs}) {
    if (!add_units(take_part(text, ':'), unit, length)) return false;
    if (text.empty()) break;
  }
  total += is_negative ? -length : length;
  return text.empty();
}

// 0 for an unknown name.
Int128 interval_unit(std::string_view name) {
  using Unit = std::pair<std::string_view, Int128>;
  static constexpr auto kUnits = std::to_array<Unit>({{"day", kDayUs},
                                                      {"mon", kMonthUs},
                                                      {"year", kYearUs},
                                                      {"Y", kYearUs},
                                                      {"M", kMonthUs},
                                                      {"D", kDayUs},
                                                      {"H", kHourUs},
                                                      {"S", kSecondUs}});
  if (name.ends_with('s')) name.remove_suffix(1);
  const auto* const found = std::ranges::find(kUnits, name, &Unit::first);
  return found == kUnits.end() ? 0 : found->second;
}

// Debezium writes P1Y2M3DT4H5M6.7S. `text` is the part before or after the T.
bool add_iso_units(std::string_view text, bool is_clock, Int128& total) {
  while (!text.empty()) {
    const std::size_t at = text.find_first_of("YMDHS");
    if (at == std::string_view::npos) return false;
    if (!add_units(text.substr(0, at), is_clock && text[at] == 'M' ? kMinuteUs : interval_unit(text.substr(at, 1)), total)) return false;
    text.remove_prefix(at + 1);
  }
  return true;
}

std::optional<Int128> parse_interval(std::string_view text) {
  Int128 total = 0;
  if (text.starts_with('P') && text.size() > 2) {
    const std::string_view days = take_part(text, 'T').substr(1);
    return add_iso_units(days, /*is_clock=*/false, total) && add_iso_units(text, /*is_clock=*/true, total) ? std::optional(total)
                                                                                                           : std::nullopt;
  }
  do {
    const std::string_view word = take_part(text, ' ');
    const bool is_clock = word.find(':') != std::string_view::npos;
    if (!(is_clock ? add_elapsed(word, total) : add_units(word, interval_unit(take_part(text, ' ')), total))) return std::nullopt;
  } while (!text.empty());
  return total;
}

// As in PostgreSQL's comparison, the result does not wrap around at midnight.
std::optional<Int128> parse_zoned_time(std::string_view text, bool keeps_zone) {
  const std::size_t zone = text.find_first_of("+-Z");
  Int128 local = 0;
  Int128 offset = 0;
  if (zone == std::string_view::npos || !add_elapsed(text.substr(0, zone), local)) return std::nullopt;
  if (text.substr(zone) != "Z" && !add_elapsed(text.substr(zone), offset)) return std::nullopt;
  if (!keeps_zone) return local - offset;
  if (local > kDayUs || offset % kSecondUs != 0 || std::max(offset, -offset) > kDayUs) return std::nullopt;
  return ((local - offset) * kMicrosecondPs) - (offset / kSecondUs);
}

// The symbol, the separators and the place of the sign depend on lc_monetary.
std::optional<Int128> parse_amount(std::string_view text, int scale) {
  Int128 count = 0;
  int digits = 0;
  for (const char c : text) {
    if (c < '0' || c > '9') continue;
    if (++digits > kCountDigitsMax) return std::nullopt;
    count = (count * 10) + (c - '0');
  }
  const std::size_t last = text.find_last_of(kDecimalDigits);
  if (digits <= scale || (scale > 0 && last - text.find_last_not_of(kDecimalDigits, last) != static_cast<std::size_t>(scale)))
    return std::nullopt;
  return text.find_first_of("-(") == std::string_view::npos ? count : -count;
}

std::optional<Int128> parse_log_position(std::string_view text) {
  const std::optional<Int128> high = parse_in_base(take_part(text, '/'), 16);
  const std::optional<Int128> low = parse_in_base(text, 16);
  return high && low && std::max(*high, *low) <= UINT32_MAX ? std::optional((*high << 32) + *low) : std::nullopt;
}

void append_in_base(Int128 magnitude, int base, int width, std::string& out) {
  const auto start = std::ssize(out);
  for (; magnitude > 0 || width > 0; magnitude /= base, --width) {
    const auto digit = static_cast<int>(magnitude % base);
    out += static_cast<char>(digit < 10 ? '0' + digit : 'A' + digit - 10);
  }
  std::reverse(out.begin() + start, out.end());
}

// The fraction has at least `digits` digits.
void append_elapsed(Int128 magnitude, int digits, std::string& out) {
  append_in_base(magnitude / kHourUs, 10, 2, out);
  append_in_base(magnitude % kHourUs / kMinuteUs, 10, 2, out += ':');
  append_in_base(magnitude % kMinuteUs / kSecondUs, 10, 2, out += ':');
  append_in_base(magnitude % kSecondUs, 10, kSpanScale, out += '.');
  for (int kept = kSpanScale; kept > digits && out.ends_with('0'); --kept) out.pop_back();
  if (out.ends_with('.')) out.pop_back();
}

void append_zoned_key(Int128 count, std::string& out) {
  const Int128 instant = (count + ((count < 0 ? -kMicrosecondPs : kMicrosecondPs) / 2)) / kMicrosecondPs;
  const Int128 offset = ((instant * kMicrosecondPs) - count) * kSecondUs;
  const Int128 local = instant + offset;
  append_elapsed(std::max(local, -local), 0, out += local < 0 ? "-" : "");
  append_elapsed(std::max(offset, -offset), 0, out += offset < 0 ? '-' : '+');
  while (out.ends_with(":00")) out.resize(out.size() - 3);
}

void append_interval(Int128 magnitude, bool is_negative, std::string& out) {
  if (const Int128 days = magnitude / kDayUs; days > 0) {
    append_in_base(days, 10, 1, out);
    out += days == 1 && !is_negative ? " day" : " days";
    if (magnitude % kDayUs == 0) return;
    out += is_negative ? " -" : " ";
  }
  append_elapsed(magnitude % kDayUs, 0, out);
}

void append_amount(Int128 magnitude, int scale, std::string& out) {
  const std::size_t start = (out += '$').size();
  append_in_base(magnitude, 10, scale + 1, out);
  std::size_t at = out.size() - static_cast<std::size_t>(scale);
  if (scale > 0) out.insert(at, 1, '.');
  while (at > start + 3) out.insert(at -= 3, 1, ',');
}

}  // namespace

int notation_scale(Notation notation) {
  using enum Notation::Kind;
  if (notation.kind == kMoney || notation == kZonedKey) return notation.digits;
  return notation.kind == kInterval || notation.kind == kElapsed || notation.kind == kZonedTime ? kSpanScale : 0;
}

std::optional<Int128> parse_notation(std::string_view text, Notation notation) {
  using enum Notation::Kind;
  constexpr std::size_t kTextBytesMax = 128;  // so that no sum overflows
  if (text.size() > kTextBytesMax) return std::nullopt;
  switch (notation.kind) {
    case kMoney:
      return parse_amount(text, notation.digits);
    case kInterval:
    case kElapsed:
      return parse_interval(text);
    case kZonedTime:
      return parse_zoned_time(text, notation == kZonedKey);
    case kLogPosition:
      return parse_log_position(text);
    default:
      return parse_in_base(text, notation.kind == kBits ? 2 : 10);
  }
}

void append_notation(Int128 count, Notation notation, std::string& out) {
  using enum Notation::Kind;
  if (notation == kZonedKey) return append_zoned_key(count, out);
  const Int128 magnitude = count < 0 ? -count : count;
  if (count < 0) out += '-';
  switch (notation.kind) {
    case kMoney:
      return append_amount(magnitude, notation.digits, out);
    case kInterval:
      return append_interval(magnitude, count < 0, out);
    case kElapsed:
    case kZonedTime:
      append_elapsed(magnitude, notation.digits, out);
      out += notation.kind == kZonedTime ? "+00" : "";
      return;
    case kLogPosition:
      append_in_base(magnitude >> 32, 16, 1, out);
      return append_in_base(magnitude & UINT32_MAX, 16, 1, out += '/');
    default:
      append_in_base(magnitude, notation.kind == kBits ? 2 : 10, std::max(notation.digits, 1), out);
  }
}

std::string in_notation(std::string_view number, Notation notation) {
  const std::optional<Int128> count = parse_decimal(number, kCountDigitsMax, notation_scale(notation));
  std::string text(count ? std::string_view() : number);
  if (count) append_notation(*count, notation, text);
  return text;
}

Storage with_notation(Storage storage, const Type& source) {
  if (is_number_kind(storage.kind)) storage.notation = source.notation;
  if (storage.kind == TypeKind::kList && source.kind == TypeKind::kList)
    storage.children.at(0) = with_notation(storage.children.at(0), source.children.at(0));
  return storage;
}

}  // namespace sluice::values
