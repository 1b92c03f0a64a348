// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace sluice::debezium {

// The database types that Debezium tells apart. Values are in PostgreSQL's text format.
enum class Type : std::uint8_t {
  kBool,  // also a single bit
  kInt8,
  kInt16,
  kInt32,
  kInt64,
  kUnsigned64,
  kFloat,
  kDouble,
  kWidenedFloat,  // MySQL's FLOAT(M,D)
  kDecimal,
  kVariableDecimal,
  kMoney,
  kText,
  kUuid,
  kCompactJson,  // MySQL's JSON, which loses its spaces
  kBytes,
  kBits,
  kVaryingBits,
  kPaddedBits,  // MySQL's BIT, which keeps its high zero bytes
  kDate,
  kTime,
  kZonedTime,
  kTimestamp,
  kZonedTimestamp,
  kInterval,
  kHstore,
  kPoint,
  kMysqlPoint,
  kMysqlGeometry,
};

struct Column {
  std::string name = {};
  Type type = Type::kText;
  std::string logical_name = {};           // follows "io.debezium." if the type does not imply it
  std::optional<std::string> labels = {};  // of an enum or set, separated by commas
  std::int32_t precision = 0;              // the digits of a decimal or of a second, or the number of bits
  std::int32_t scale = 0;
  bool is_array = false;
  bool nullable = true;
  std::uint32_t key_position = 0;  // from 1
  std::optional<std::string> constant_default = {};
  bool computed_default = false;
};

// How an encoded value differs from the database's. The numbers are stored.
enum class Loss : std::uint8_t {
  kNone,
  kUnrepresentable,
  kNotFinite,
  kOverflow,
  kInvalidDate,
  kMonths,
  kZoneOffset,
  kBitLength,
  kArrayShape,
  kUnchanged,
  kTruncate,
  kFloatAsString,
  kNullAsDefault,
};

}  // namespace sluice::debezium
