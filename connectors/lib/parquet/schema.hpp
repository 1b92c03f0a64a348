// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/type.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::parquet {

using ColumnId = std::uint32_t;
inline constexpr ColumnId kRoot = 0;
inline constexpr unsigned kDepthMax = kTypeNestingMax;  // Arrow imports 64 levels, and a map takes two
inline constexpr int kDecimalDigitsMax = 38;

// Where a column's type came from. It decides which JSON values the column accepts.
// Kafka Connect writes a date or a time in milliseconds as a count, and a map's entry as a [key, value] pair.
enum class Origin : std::uint8_t { kInferred, kDeclared, kDatabase, kConnect };

struct Column {
  std::string name{};
  ColumnId parent = kRoot;
  TypeKind type = TypeKind::kUnknown;  // one that stored_type gives; kUnknown after only nulls
  Origin origin = Origin::kInferred;
  int precision = 0;
  int scale = 0;                     // fraction digits of a decimal, or of the seconds of a time
  bool has_unit = false;             // a timestamp also accepts a count of its unit
  bool is_guess = false;             // a double holds every value of this int64 so far, so it can still become one
  bool keeps_original = false;       // a value that does not fit goes to a column of originals, instead of failing the record
  std::vector<ColumnId> children{};  // a struct's members, a list's element, or a map's key and value
  std::map<std::string, ColumnId, std::less<>> members{};
  Notation notation{};
  bool is_unsigned = false;  // this decimal(20,0) is stored as an unsigned 64-bit integer
  bool is_key = false;

  [[nodiscard]] bool widens_to_timestamp() const { return type == TypeKind::kDate && origin == Origin::kInferred; }
};

[[nodiscard]] constexpr bool is_timestamp(TypeKind kind) {
  return kind == TypeKind::kTimestamp || kind == TypeKind::kTimestampTz;
}

// The settings that choose the types of a dataset. It keeps those that it began with, so that its files agree.
struct TypeSettings {
  bool native_types = false;
  bool narrow_numbers = false;  // only with native_types
  bool infer_types = false;
};

// The Parquet type of a described type. A decimal without a precision, or with more than 38 digits, gets 38 digits with `native_types`.
// Otherwise it is a string, or a double if it has no precision and is not from a database.
[[nodiscard]] Type stored_type(const Type& type, bool has_database_text, TypeSettings settings = {});
// What a column of a scalar type holds.
[[nodiscard]] values::Storage storage_of(const Column& column);

// A tree of nullable columns, whose root is a struct. Columns are only added, so an id stays valid in every later copy.
class Schema {
 public:
  Schema() : columns_{{.type = TypeKind::kStruct}} {}

  [[nodiscard]] const Column& operator[](ColumnId id) const { return columns_[id]; }
  [[nodiscard]] Column& operator[](ColumnId id) { return columns_[id]; }
  [[nodiscard]] std::size_t size() const { return columns_.size(); }

  // Returns the child of that name, which it adds if necessary.
  ColumnId member(ColumnId parent, std::string_view name);
  // Also adds the children of a list or map.
  void set_type(ColumnId id, TypeKind type, Origin origin);
  // Applies a result of stored_type. A column that has a type keeps it, but a struct gains the missing members.
  // Throws std::invalid_argument if the columns would nest too deeply.
  void declare(ColumnId id, const Type& type, Origin origin);
  // The same for a text such as "list<decimal(10,2)>". It also throws for a type that would have to be stored as another.
  void declare(ColumnId id, std::string_view text, Origin origin);
  // Gives a guessed integer its final type, or turns an inferred date into a timestamp.
  void settle(ColumnId id, TypeKind type);

  // Adds a list column in which each row names those of the root's current members that its record lacks.
  void list_absent_members(std::string_view name);
  // That column, or kRoot.
  [[nodiscard]] ColumnId absent_list() const { return absent_list_; }

  [[nodiscard]] Type type_at(ColumnId id) const;
  // The type in the form that declare() reads.
  [[nodiscard]] std::string describe(ColumnId id) const;
  // Such as "order.items[].price".
  [[nodiscard]] std::string path(ColumnId id) const;
  // True if both give a file the same columns.
  [[nodiscard]] bool stores_like(const Schema& other) const;

 private:
  std::vector<Column> columns_;
  ColumnId absent_list_ = kRoot;
};

}  // namespace sluice::parquet
