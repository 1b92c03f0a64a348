// SPDX-License-Identifier: Apache-2.0
#include "date.hpp"

#include <string>

#include <sluice/time/time_parser.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/scalars.hpp>

namespace sluice::mongodb_sink {
namespace {

bool has_only_member(JsonValue value, std::string_view name) {
  auto member = value.begin();
  if (value.kind() != JsonKind::kObject || member == value.end() || (*member).key() != name) return false;
  ++member;
  return member == value.end();
}

std::optional<std::int64_t> milliseconds_of(std::string_view text) {
  static const values::Storage kFinite{.kind = TypeKind::kTimestampTz, .scale = 3, .min = 1 - INT64_MAX, .max = INT64_MAX - 1};
  values::Value value;
  if (values::decode_scalar(text, kFinite, value) != values::Fit::kReplaced) return value.integer;
  // A leap second, or a space before the offset.
  auto time = parse_rfc3339_time(text);
  if (!time) time = parse_rfc3339_time(std::string(text) + 'Z');
  return time ? std::optional((time->seconds * 1000) + (time->nanoseconds / 1'000'000)) : std::nullopt;
}

}  // namespace

bool is_extended_date(JsonValue value) {
  return has_only_member(value, "$date");
}

std::optional<std::int64_t> date_of(JsonValue value) {
  if (is_extended_date(value)) value = value["$date"];
  if (has_only_member(value, "$numberLong")) return values::parse_integer(value["$numberLong"].text());
  return value.kind() == JsonKind::kString ? milliseconds_of(value.text()) : value.as_int64();
}

}  // namespace sluice::mongodb_sink
