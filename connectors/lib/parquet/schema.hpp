// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::parquet {

enum class Type : std::uint8_t {
  kUnknown,  // only nulls so far
  kBool,
  kInt32,
  kInteger,  // stored like kInt64, but a double holds every value so far, so the column can still become kDouble
  kInt64,
  kFloat,
  kDouble,
  kDecimal,
  kString,
  kBinary,
  kJson,
  kDate,
  kTime,
  kTimestamp,
  kTimestampTz,
  kList,
  kMap,
  kStruct,
};

using ColumnId = std::uint32_t;
inline constexpr ColumnId kRoot = 0;
inline constexpr unsigned kDepthMax = 24;  // Arrow imports 64 levels, and a map takes two
inline constexpr int kDecimalDigitsMax = 38;

// Where a column's type came from. It decides which JSON values the column accepts.
enum class Origin : std::uint8_t { kInferred, kDeclared, kDatabase };

struct Column {
  std::string name{};
  ColumnId parent = kRoot;
  Type type = Type::kUnknown;
  Origin origin = Origin::kInferred;
  int precision = 0;
  int scale = 0;                     // fraction digits of a decimal, or of the seconds of a time
  bool has_unit = false;             // a timestamp also accepts a count of its unit
  std::vector<ColumnId> children{};  // a struct's members, a list's element, or a map's key and value
  std::map<std::string, ColumnId, std::less<>> members{};
};

// A tree of nullable columns, whose root is a struct. Columns are only added, so an id stays valid in every later copy.
class Schema {
 public:
  Schema() : columns_{{.type = Type::kStruct}} {}

  [[nodiscard]] const Column& operator[](ColumnId id) const { return columns_[id]; }
  [[nodiscard]] Column& operator[](ColumnId id) { return columns_[id]; }
  [[nodiscard]] std::size_t size() const { return columns_.size(); }

  // Returns the child of that name, which it adds if necessary.
  ColumnId member(ColumnId parent, std::string_view name);
  // Also adds the children of a list or map.
  void set_type(ColumnId id, Type type, Origin origin);
  // Applies a type such as "list<decimal(10,2)>". A column that has a type keeps it, but a struct gains the missing members.
  // Throws std::invalid_argument.
  void declare(ColumnId id, std::string_view text, Origin origin);

  // Adds a list column in which each row names those of the root's current members that its record lacks.
  void list_absent_members(std::string_view name);
  // That column, or kRoot.
  [[nodiscard]] ColumnId absent_list() const { return absent_list_; }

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
