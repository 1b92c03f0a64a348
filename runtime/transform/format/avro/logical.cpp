// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/avro/logical.hpp"

#include <fmt/format.h>
#include <openssl/bn.h>

#include <algorithm>
#include <chrono>

#include "runtime/transform/decimal.hpp"
#include "runtime/transform/json.hpp"

namespace sluice::format {
namespace {

using BigNumber = std::unique_ptr<BIGNUM, decltype(&BN_free)>;

constexpr std::size_t kDecimalBytesMax = 512;
constexpr std::int64_t kDaySeconds = 86'400;
constexpr std::int64_t kFirstDayOfYear1 = -719'162;
constexpr std::int64_t kLastDayOfYear9999 = 2'932'896;

bool has_sign_bit(std::string_view bytes) {
  return !bytes.empty() && static_cast<unsigned char>(bytes.front()) >= 0x80;
}

// Negates a big-endian two's complement number.
void negate_bytes(std::string& bytes) {
  unsigned carry = 1;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte, carry >>= 8) {
    carry += static_cast<unsigned char>(~*byte);
    *byte = static_cast<char>(carry);
  }
}

std::int64_t ticks_per_second(const AvroType& type) {
  std::int64_t ticks = 1;
  for (int i = 0; i < type.scale; ++i) ticks *= 10;
  return ticks;
}

// Reads the parts of an ISO 8601 text from left to right.
class TemporalText {
 public:
  TemporalText(std::string_view text, const AvroType& type) : rest_(text), type_(type) {}

  std::int64_t days() {
    const std::chrono::year year(digits(4, 9999));
    require(skip("-"));
    const int month = digits(2, 12);
    require(skip("-"));
    const std::chrono::year_month_day date = year / month / digits(2, 31);
    require(date.ok());
    return std::chrono::sys_days(date).time_since_epoch().count();
  }
  std::int64_t ticks_of_day() {
    std::int64_t ticks = minutes() * 60;
    require(skip(":"));
    ticks += digits(2, 59);
    require(skip(".") == at_digit());
    for (int i = 0; i < type_.scale; ++i) ticks = ticks * 10 + (at_digit() ? digits(1, 9) : 0);
    while (at_digit()) require(skip("0"));
    return ticks;
  }
  std::int64_t zone_seconds() {
    if (skip("Zz")) return 0;
    const int sign = rest_.starts_with('-') ? -1 : 1;
    require(skip("+-"));
    return sign * minutes() * 60;
  }
  bool skip(std::string_view any_of) {
    if (rest_.empty() || !any_of.contains(rest_.front())) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void require(bool condition) const {
    if (condition) return;
    Arena arena;
    throw FormatError(
        fmt::format("expected a valid date or time with the form and precision of \"{}\"", decode_temporal(type_, 0, arena).text()));
  }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }

 private:
  [[nodiscard]] bool at_digit() const { return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; }
  int digits(int count, int max) {
    int number = 0;
    for (; count > 0; --count, rest_.remove_prefix(1)) {
      require(at_digit());
      number = number * 10 + (rest_.front() - '0');
    }
    require(number <= max);
    return number;
  }
  std::int64_t minutes() {
    const int hours = digits(2, 23);
    skip(":");
    return hours * 60 + digits(2, 59);
  }

  std::string_view rest_;
  const AvroType& type_;
};

}  // namespace

Value decode_decimal(const AvroType& type, std::string_view bytes, Arena& arena) {
  if (bytes.size() > kDecimalBytesMax) throw FormatError("a decimal is longer than the limit of 512 bytes");
  std::string magnitude(bytes);
  if (has_sign_bit(bytes)) negate_bytes(magnitude);
  const BigNumber number(BN_bin2bn(reinterpret_cast<const unsigned char*>(magnitude.data()), static_cast<int>(magnitude.size()), nullptr),
                         BN_free);
  char* const printed = number ? BN_bn2dec(number.get()) : nullptr;
  if (printed == nullptr) throw std::bad_alloc();
  std::string text = fmt::format("{}{:0>{}}", has_sign_bit(bytes) ? "-" : "", printed, type.scale + 1);
  OPENSSL_free(printed);
  if (type.scale > 0) text.insert(text.end() - type.scale, '.');
  return Value::number(arena.copy(text));
}

std::string encode_decimal(const AvroType& type, std::string_view literal) {
  if (!transform::is_json_number(literal)) throw FormatError("expected a decimal number");
  transform::Decimal decimal = transform::Decimal::parse(literal);
  const bool negative = std::exchange(decimal.negative, false) && !decimal.digits.empty();
  if (!decimal.digits.empty()) decimal.exponent += type.scale;
  const std::optional<std::string> digits = decimal.whole();
  if (!digits || std::ssize(*digits) > type.precision)
    throw FormatError(fmt::format("the number does not fit decimal({}, {})", type.precision, type.scale));
  BIGNUM* parsed = nullptr;
  if (BN_dec2bn(&parsed, digits->c_str()) == 0) throw std::bad_alloc();
  const BigNumber number(parsed, BN_free);
  const int size = type.kind == AvroKind::kFixed ? static_cast<int>(type.size) : BN_num_bits(parsed) / 8 + 1;
  std::string bytes(static_cast<std::size_t>(size), '\0');
  const bool fits = BN_bn2binpad(parsed, reinterpret_cast<unsigned char*>(bytes.data()), size) >= 0;
  if (negative) negate_bytes(bytes);
  if (!fits || has_sign_bit(bytes) != negative) throw FormatError(fmt::format("the number does not fit {} bytes", size));
  return bytes;
}

Value decode_temporal(const AvroType& type, std::int64_t number, Arena& arena) {
  const std::int64_t second = ticks_per_second(type);
  const std::int64_t day = type.logical == AvroLogical::kDate ? 1 : second * kDaySeconds;
  const std::int64_t days = number / day - (number % day < 0 ? 1 : 0);
  const std::int64_t ticks = (number % day + day) % day;
  if (days < kFirstDayOfYear1 || days > kLastDayOfYear9999 || (type.logical == AvroLogical::kTime && days != 0))
    return Value::integer(arena, number);
  std::string text;
  if (type.logical != AvroLogical::kTime) {
    const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days))};
    text = fmt::format("{:04}-{:02}-{:02}", static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                       static_cast<unsigned>(date.day()));
  }
  if (type.logical != AvroLogical::kDate) {
    const std::int64_t seconds = ticks / second;
    text += fmt::format("{}{:02}:{:02}:{:02}.{:0{}}", text.empty() ? "" : "T", seconds / 3600, seconds / 60 % 60, seconds % 60,
                        ticks % second, type.scale);
  }
  if (type.logical == AvroLogical::kTimestamp) text += 'Z';
  return Value::string(arena.copy(text));
}

std::int64_t encode_temporal(const AvroType& type, std::string_view text) {
  TemporalText parts(text, type);
  std::int64_t number = type.logical == AvroLogical::kTime ? parts.ticks_of_day() : parts.days();
  if (type.logical == AvroLogical::kTimestamp || type.logical == AvroLogical::kLocalTimestamp) {
    parts.require(parts.skip("Tt "));
    const std::int64_t day = kDaySeconds * ticks_per_second(type);
    std::int64_t ticks = parts.ticks_of_day();
    if (type.logical == AvroLogical::kTimestamp) ticks -= parts.zone_seconds() * ticks_per_second(type);
    // The earliest nanosecond timestamps fit, although their midnight does not.
    if (number < 0) {
      ++number;
      ticks -= day;
    }
    parts.require(!__builtin_mul_overflow(number, day, &number) && !__builtin_add_overflow(number, ticks, &number));
  }
  parts.require(parts.at_end());
  return number;
}

}  // namespace sluice::format
