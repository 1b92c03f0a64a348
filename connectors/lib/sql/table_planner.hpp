// SPDX-License-Identifier: Apache-2.0
// Decides which table and columns a row needs, for every SQL sink. It does no I/O: a sink describes its table, and renders the plan.
// A mirror of Sluice's own sources follows their migrations through mirror::plan instead.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/table.hpp>

#include "connectors/lib/rows/description.hpp"
#include "connectors/lib/sql/target_column.hpp"
#include "connectors/lib/tables/plan_rules.hpp"

namespace sluice::sql {

// An existing table.
class PlannedTable {
 public:
  virtual ~PlannedTable() = default;

  // Null if there is no such column.
  [[nodiscard]] virtual const Column* column(std::string_view name) const = 0;
  // Empty if there is none.
  [[nodiscard]] virtual const std::vector<std::string>& key_names() const = 0;
  // The columns that are null in a new row without their fields, and that the sink may write.
  [[nodiscard]] virtual std::span<const Column* const> optional_columns() const { return {}; }
};

using tables::PlanRules;

struct PlannedColumn {
  TableColumn wanted = {};          // the type kUnknown leaves the choice to the sink
  const Column* present = nullptr;  // the column to widen
};

struct TablePlan {
  bool creates = false;
  std::vector<PlannedColumn> columns = {};
  std::vector<std::string> key = {};  // of a new table

  [[nodiscard]] bool is_empty() const { return !creates && columns.empty(); }
};

class TablePlanner {
 public:
  explicit TablePlanner(PlanRules rules) : rules_(std::move(rules)) {}

  // It only adds and widens, so earlier rows still fit. `table` is null if it is missing.
  [[nodiscard]] TablePlan plan(const RowChange& change, const rows::Description& row, const PlannedTable* table,
                               bool may_widen = true) const;
  // The key that a new table would get.
  [[nodiscard]] std::vector<std::string> new_key(const RowChange& change, const rows::Description& row) const;
  // Whether the row has a null with neither a column nor a type, and the rules create no column for it.
  [[nodiscard]] bool has_untyped_null(const RowChange& change, const rows::Description& row, const PlannedTable* table) const;
  // Removes those nulls. A row keeps at least one field.
  void drop_untyped_nulls(RowChange& change, const rows::Description& row, const PlannedTable* table) const;
  // The wider type that a column of numbers or times needs for this value. The column must have `chosen`.
  [[nodiscard]] std::optional<Type> type_for_misfit(const Column& column, JsonValue value) const;
  [[nodiscard]] const PlanRules& rules() const { return rules_; }

 private:
  [[nodiscard]] TablePlan plan_table(const RowChange& change, const rows::Description& row) const;
  [[nodiscard]] PlannedColumn new_column(const Field& field, bool is_key, const rows::Description& row) const;
  [[nodiscard]] bool is_untyped_null(const Field& field, const rows::Description& row, const PlannedTable* table) const;
  [[nodiscard]] Type guess(JsonValue value) const;
  // Nothing if the column certainly needs no change.
  [[nodiscard]] std::optional<Type> needed_type(const Column& column, const Type* declared, JsonValue value) const;
  [[nodiscard]] std::optional<Type> widened(const Column& column, const Type& needed, const rows::Description& row, bool is_declared) const;

  const PlanRules rules_;
};

}  // namespace sluice::sql
