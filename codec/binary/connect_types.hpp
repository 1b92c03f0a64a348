// SPDX-License-Identifier: Apache-2.0
// Converts the logical types of Kafka Connect and Debezium to the numbers and text that a database column accepts.
//
// A connector that decodes these types and writes JSON adds the header `sluice.values: postgres_text`, which tells sinks that strings use
// PostgreSQL's text forms.
#pragma once

#include <cstdint>

#include "codec/value/schema.hpp"

namespace sluice::format {

struct ConnectType {
  // kBytes has no name. Use it for bytes without a logical type: they become PostgreSQL's `\x00ff`, because a column would store base64.
  // Do not use kJson for an array's items: a nested array would become a dimension of a PostgreSQL array.
  enum class Meaning : std::uint8_t { kNone, kDecimal, kVariableDecimal, kDate, kTime, kTimestamp, kLocalTimestamp, kBits, kBytes, kJson };

  Meaning meaning = Meaning::kNone;
  std::int64_t digits = 0;  // a decimal's scale, the fraction digits of a second, or the length of a bit string

  // `name` and `parameters` are those of a Connect schema: `connect.name` and `connect.parameters` in Avro. `parameters` may be null.
  // The meaning is kNone for a name that needs no conversion.
  [[nodiscard]] static ConnectType named(std::string_view name, const Value& parameters);
  [[nodiscard]] explicit operator bool() const { return meaning != Meaning::kNone; }
};

// `value` has the underlying type; bytes may be a base64 string. Null, a decimal that is already a number, and values of kNone are
// returned unchanged. Throws FormatError.
[[nodiscard]] Value decode_connect_type(const ConnectType& type, const Value& value, Arena& arena);

}  // namespace sluice::format
