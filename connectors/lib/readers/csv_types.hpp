// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/type.hpp>

namespace sluice::readers {

struct CsvCell {
  std::string_view text = {};
  bool is_null = false;
};

// The narrowest type that holds every cell of one CSV column. It only ever widens.
class CsvColumn {
 public:
  // Returns true if type() has changed.
  bool add(const CsvCell& cell);
  // `cell` must have been added.
  void append_json(const CsvCell& cell, std::string& out) const;
  [[nodiscard]] Type type() const;

 private:
  [[nodiscard]] TypeKind widened_by(std::string_view text);

  TypeKind kind_ = TypeKind::kUnknown;
  std::size_t whole_digits_ = 0;
  std::size_t scale_ = 0;
  bool has_null_ = false;
  bool has_empty_ = false;
};

// What is known about one CSV file with `csv.infer_types`. It outlives the readers of the file, and is not stored.
class CsvTable {
 public:
  void add_row(std::span<const CsvCell> cells);
  [[nodiscard]] const CsvColumn& column(std::size_t index) const { return columns_[index]; }
  // Whether some column has values and is not text.
  [[nodiscard]] bool has_typed_column() const;
  // The value of cdc::kTableSchemaHeader. `names` has one entry for each cell of the last row. Valid until the next call.
  [[nodiscard]] std::string_view description(std::span<const std::string> names);

  bool is_surveying = false;    // rows only widen the types, and become no records
  bool has_one_column = false;  // the first line is the header, although it has no delimiter

 private:
  std::vector<CsvColumn> columns_;
  std::string description_;  // empty if it is out of date
};

}  // namespace sluice::readers
