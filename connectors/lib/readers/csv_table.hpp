// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/context.hpp>

#include "connectors/lib/readers/csv_types.hpp"

namespace sluice::readers {

// The columns of all CSV files that a source reads with `csv.infer_types`. Columns with the same name, ignoring case, have one type.
class CsvColumns {
 public:
  CsvColumns() = default;
  explicit CsvColumns(std::span<const std::uint64_t> stored);

  // One number for each column, for the source's state. The readers' README has the format.
  [[nodiscard]] std::vector<std::uint64_t> stored() const;
  // Raises the lasting warning `code` for each column that has become text after values were delivered without their spelling.
  void report_retyped(const Context& context, std::string_view code);

 private:
  friend class CsvTable;

  struct Entry {
    CsvColumn column;
    bool is_delivered = false;  // with a type that loses the spelling
  };

  std::map<std::uint64_t, Entry> entries_;      // by a hash of the name
  std::map<std::string, std::string> retyped_;  // the earlier type of each column that is not reported yet
  std::uint64_t version_ = 1;                   // changes with any type
};

// One CSV file's view of the CsvColumns. It outlives the readers of the file.
class CsvTable {
 public:
  // `columns` must outlive the table.
  explicit CsvTable(CsvColumns& columns) : columns_(columns) {}

  void set_header(std::span<const std::string> names);
  // Widens the types. `names` is the header, and `cells` has one entry for each name.
  void add_row(std::span<const std::string> names, std::span<const CsvCell> cells);
  [[nodiscard]] const CsvColumn& column(std::size_t index) const { return entries_[index]->column; }
  // Whether some column has values and is not text.
  [[nodiscard]] bool has_typed_column() const;
  // The value of cdc::kTableSchemaHeader. Valid until the next call.
  [[nodiscard]] std::string_view description(std::span<const std::string> names);

  bool is_surveying = false;    // rows only widen the types, and become no records
  bool is_at_open_end = false;  // the survey has reached a row that may be incomplete, and ignores it
  bool has_one_column = false;  // the first line is the header, although it has no delimiter

 private:
  CsvColumns& columns_;
  std::vector<CsvColumns::Entry*> entries_;
  std::string description_;
  std::uint64_t described_version_ = 0;
};

// Lower case, in ASCII only.
[[nodiscard]] std::string folded_name(std::string name);

}  // namespace sluice::readers
