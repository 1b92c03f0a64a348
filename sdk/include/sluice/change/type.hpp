// SPDX-License-Identifier: Apache-2.0
// The type of a column, independent of any database or file format. Each system maps its own types to and from this one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace sluice {

enum class TypeKind : std::uint8_t {
  kUnknown,  // nothing is known about the values
  kOther,    // a database type that is known only by its text, such as an interval, a range or an enum
  kBool,
  kInt16,
  kInt32,
  kInt64,
  kFloat,
  kDouble,
  kDecimal,
  kString,
  kBinary,
  kJson,
  kUuid,
  kDate,
  kTime,
  kTimestamp,
  kTimestampTz,
  kList,
  kMap,
  kStruct,
};

// How a database writes a value that a sink stores as a number. The text form of a type does not have it.
struct Notation {
  enum class Kind : std::uint8_t {
    kNone,
    kNumeral,      // a string of digits
    kMoney,        // -$1,234.50
    kInterval,     // 1 mon 2 days 03:00:00, as seconds
    kElapsed,      // -838:59:59.00, as seconds
    kZonedTime,    // 12:00:00+02, as seconds since midnight in UTC
    kBits,         // 0101
    kLogPosition,  // 16/B374D848
  };
  Kind kind = Kind::kNone;
  int digits = 0;  // the fraction digits of kMoney and kElapsed, or the length of kBits

  explicit operator bool() const { return kind != Kind::kNone; }
  bool operator==(const Notation&) const = default;
};

struct Type {
  TypeKind kind = TypeKind::kUnknown;
  int precision = 0;                    // the digits of a decimal or the characters of a string; 0 means no limit
  int scale = 0;                        // the fraction digits of a decimal with a precision, or of a time's seconds
  std::vector<Type> children = {};      // a list's element, a map's key and value, or a struct's members
  std::vector<std::string> names = {};  // of a struct's members, or an enum's labels in their order
  bool accepts_count = false;           // a timestamp may also be a count of its unit since 1970
  bool is_guess = false;                // an integer that was inferred from values, so a fraction may still follow
  Notation notation = {};
  bool is_unsigned = false;  // a decimal that stands for an unsigned 64-bit integer. The text form does not have it.

  bool operator==(const Type&) const = default;
};

inline constexpr unsigned kTypeNestingMax = 24;

// The text form, such as `list<decimal(10,2)>`. docs/reference/column-types.md has the grammar.
[[nodiscard]] std::string format_type(const Type& type);
// Throws std::invalid_argument.
[[nodiscard]] Type parse_type(std::string_view text);

// The type of a PostgreSQL column with a built-in OID and this atttypmod. An OID without a counterpart gives kOther.
[[nodiscard]] Type type_of_postgres(std::uint32_t oid, std::int64_t modifier);

}  // namespace sluice
