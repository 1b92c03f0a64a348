// SPDX-License-Identifier: Apache-2.0
#include "codec/binary/unscaled.hpp"

#include <fmt/format.h>
#include <openssl/bn.h>

#include <algorithm>
#include <utility>

#include <sluice/values/numbers.hpp>

#include "codec/value/decimal.hpp"
#include "codec/value/json.hpp"

namespace sluice::format {
namespace {

using OwnedBignum = std::unique_ptr<BIGNUM, decltype(&BN_free)>;

constexpr std::size_t kUnscaledBytesMax = 512;

bool is_negative_integer(std::string_view bytes) {
  return !bytes.empty() && static_cast<unsigned char>(bytes.front()) >= 0x80;
}

void negate_integer(std::string& bytes) {
  unsigned carry = 1;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte, carry >>= 8) {
    carry += static_cast<unsigned char>(~*byte);
    *byte = static_cast<char>(carry);
  }
}

transform::Decimal checked_decimal(std::string_view literal) {
  if (!transform::is_json_number(literal)) throw FormatError("expected a decimal number");
  return transform::Decimal::parse(literal);
}

}  // namespace

Value decode_unscaled(std::string_view bytes, std::int64_t scale, Arena& arena) {
  if (bytes.size() > kUnscaledBytesMax) throw FormatError("a decimal is longer than the limit of 512 bytes");
  if (scale < -kDecimalDigitsMax || scale > kDecimalDigitsMax) throw FormatError("a decimal's scale is beyond the limit of 1000 digits");
  std::string magnitude(bytes);
  if (is_negative_integer(bytes)) negate_integer(magnitude);
  const OwnedBignum number(BN_bin2bn(reinterpret_cast<const unsigned char*>(magnitude.data()), static_cast<int>(magnitude.size()), nullptr),
                           BN_free);
  char* const printed = number ? BN_bn2dec(number.get()) : nullptr;
  if (printed == nullptr) throw std::bad_alloc();
  std::string text = fmt::format("{}{:0>{}}", is_negative_integer(bytes) ? "-" : "", printed, std::max<std::int64_t>(scale, 0) + 1);
  OPENSSL_free(printed);
  if (scale > 0) text.insert(text.end() - scale, '.');
  if (scale < 0 && text != "0") text.append(static_cast<std::size_t>(-scale), '0');
  return Value::number(arena.copy(text));
}

Unscaled encode_unscaled(std::string_view literal, std::int64_t scale) {
  transform::Decimal decimal = checked_decimal(literal);
  const bool negative = std::exchange(decimal.negative, false);
  if (!decimal.digits.empty()) decimal.exponent += scale;
  const std::optional<std::string> digits = decimal.whole();
  if (!digits) return {.precision = kDecimalDigitsMax + 1};
  BIGNUM* parsed = nullptr;
  if (BN_dec2bn(&parsed, digits->c_str()) == 0) throw std::bad_alloc();
  const OwnedBignum number(parsed, BN_free);
  const int size = BN_num_bits(parsed) / 8 + 1;
  std::string bytes(static_cast<std::size_t>(size), '\0');
  BN_bn2binpad(parsed, reinterpret_cast<unsigned char*>(bytes.data()), size);
  if (negative) negate_integer(bytes);
  // -128 needs one byte fewer than 128.
  if (bytes.starts_with('\xFF') && is_negative_integer(std::string_view(bytes).substr(1))) bytes.erase(0, 1);
  return {.bytes = std::move(bytes), .precision = std::ssize(*digits)};
}

std::int64_t scale_of_literal(std::string_view literal) {
  (void)checked_decimal(literal);
  const std::int64_t scale = values::split_number(literal).value_or(values::Number()).written_scale;
  if (scale > kDecimalDigitsMax) throw FormatError("a decimal's scale is beyond the limit of 1000 digits");
  return scale;
}

}  // namespace sluice::format
