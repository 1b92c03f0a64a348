// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/fields/comparison.hpp"

#include <fmt/format.h>

#include "codec/value/json.hpp"

namespace sluice::transform {

Operand::Operand(Value constant) : constant_(constant), time_(read_time(constant.text())) {
  if (is_json_number(constant.text())) number_ = Decimal::parse(constant.text());
}

// A date, or a time without an offset, is in UTC.
std::optional<Operand::Time> Operand::read_time(std::string_view text) {
  constexpr std::size_t kDateBytes = 10;
  constexpr std::size_t kTimeBytesMax = 64;
  if (text.size() < kDateBytes || text.size() > kTimeBytesMax || text[4] != '-' || text[7] != '-') return std::nullopt;
  static const TimeFormat kFormat("rfc3339");
  if (const auto time = kFormat.read(text)) return Time{{time->seconds, time->nanoseconds}, true};
  if (const auto time = kFormat.read(fmt::format("{}{}Z", text, text.size() == kDateBytes ? "T00:00:00" : "")))
    return Time{{time->seconds, time->nanoseconds}, false};
  return std::nullopt;
}

std::partial_ordering Operand::order_as_number(const Value& value) const {
  if (value.is(Kind::kNumber)) return Decimal::parse(value.text()) <=> *number_;
  const auto number = normalize_number(value.text());
  if (!number) return std::partial_ordering::unordered;
  return Decimal::parse(*number) <=> *number_;
}

bool Operand::equals(const Value& value) const {
  if (value.is_container() || value.is(Kind::kNull)) return false;
  if (constant_.is(Kind::kNumber)) return std::is_eq(order_as_number(value));
  if (value.text() == constant_.text()) return true;
  const auto time = time_ && time_->has_offset ? read_time(value.text()) : std::nullopt;
  return time && time->has_offset && time->instant == time_->instant;
}

Result<std::partial_ordering> Operand::order(const Value& value) const {
  if (value.is_container() || value.is(Kind::kNull)) return std::partial_ordering::unordered;
  if (number_ && (constant_.is(Kind::kNumber) || value.is(Kind::kNumber))) return order_as_number(value);
  if (!time_) return value.text() <=> constant_.text();
  if (value.text().empty()) return std::partial_ordering::unordered;
  if (const auto time = read_time(value.text())) return time->instant <=> time_->instant;
  return fail(Errc::kDecode,
              fmt::format("the value is not an RFC 3339 time, so it cannot be compared with {}; convert it with a timestamp step",
                          constant_.text()));
}

}  // namespace sluice::transform
