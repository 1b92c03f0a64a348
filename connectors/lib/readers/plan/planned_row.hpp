// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "connectors/lib/readers/cell_row.hpp"
#include "connectors/lib/readers/plan/planned_values.hpp"

namespace sluice::readers {

// The cells of one CSV row, with the names and types of their columns.
class PlannedRow final : public CellRow {
 public:
  // Without `values`, no column is nested.
  explicit PlannedRow(PlannedValues* values) : values_(values) {}

  // `columns` has one entry for each cell of the file. The columns must stay valid and unchanged until the next call.
  void plan(const std::vector<const PlanColumn*>& columns);
  // Throws BadRow.
  void set(std::span<const CsvCell> cells);

  std::string_view text() override;
  void add_cells(blocks::Builder& builder) const override;
  [[nodiscard]] const std::vector<std::string>& names() const override { return names_; }
  [[nodiscard]] std::size_t row_bytes() const override { return bytes_; }
  [[nodiscard]] std::string_view description() const { return description_; }

 private:
  struct Field {
    std::size_t index = 0;  // in the file
    const PlanColumn* column = nullptr;
    blocks::CellKind verbatim = blocks::CellKind::kNull;
    blocks::Cell cell = {};
    std::string before_value = {};
    std::string scratch = {};
    std::optional<std::size_t> original = {};  // the index of PlanColumn::original
  };

  // Writes the JSON between the values once, which is faster than a JsonWriter for each row.
  void write_template();

  PlannedValues* values_;
  std::vector<Field> fields_;
  std::size_t cell_fields_ = 0;  // the file column follows them
  std::vector<std::string> names_;
  std::string description_;
  std::string after_values_ = "{}";
  std::string json_;
  std::size_t bytes_ = 0;
};

}  // namespace sluice::readers
