// SPDX-License-Identifier: Apache-2.0
// Gives values the names and types of a plan.
#pragma once

#include <stdexcept>
#include <string>

#include <sluice/json_document.hpp>

#include "connectors/lib/readers/input_list.hpp"
#include "connectors/lib/readers/plan/plan.hpp"

namespace sluice::readers {

// One row cannot be loaded. what() is the cause.
struct BadRow : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Throws BadRow.
[[nodiscard]] JsonValue parse_json_row(JsonDocument& document, std::string_view text);
void append_json_cell(const blocks::Cell& cell, std::string& out);

// Converts a cell of a column that is not nested. The result points into `text` or `scratch`. Throws BadRow.
// A value of unknown spelling stays text, which the destination validates.
[[nodiscard]] blocks::Cell convert_scalar(const PlanColumn& column, std::string_view text, std::string& scratch);

// The functions throw BadRow. Not thread-safe.
class PlannedValues {
 public:
  // `name` is the path or key of the input.
  PlannedValues(const Plan& plan, std::string_view name)
      : plan_(plan),
        layout_(plan.file(name).layout),
        input_(plan.input(name)),
        name_(input_ != nullptr ? input_->shown : stable_path(plan.file(name).options.list.get(), std::string(name))) {}

  // As convert_scalar, for any column.
  [[nodiscard]] blocks::Cell convert(const PlanColumn& column, std::string_view text, std::string& scratch);
  // The text of some cell since the last mark_json_nulls was the document `null`.
  [[nodiscard]] bool has_json_nulls() const { return !json_nulls_.empty(); }
  // Adds the header or the originals for those cells to a record that has its text.
  void mark_json_nulls(Record& record);
  // Converts a JSON object. The result is valid as long as `text`, and until the next call.
  [[nodiscard]] std::string_view convert_object(std::string_view text);
  // The record of a bad row at `place`, such as "line 3". Throws ReadError unless the plan keeps bad rows.
  [[nodiscard]] Record bad_record(std::string_view text, std::string_view place, std::string_view cause);
  // Converts a record of a JSON array, an Avro file or a Parquet file. Throws as bad_record does.
  // `json_nulls` has the input columns whose null is a JSON document.
  [[nodiscard]] Record convert_record(const Record& record, const std::vector<std::string_view>& json_nulls = {});

  // Whether convert_record changes only the description of a row without JSON or nested values.
  [[nodiscard]] bool keeps_scalar_rows() const { return keeps_objects() && plan_.nested_json_columns().empty(); }

  [[nodiscard]] const Plan& plan() const { return plan_; }
  [[nodiscard]] const FileLayout& layout() const { return layout_; }
  // The value of the plan's file column.
  [[nodiscard]] std::string_view label() const { return input_ != nullptr ? input_->label : name_; }
  [[nodiscard]] std::uint64_t skipped_lines() const { return input_ != nullptr ? input_->skipped_lines : 0; }

 private:
  [[nodiscard]] bool keeps_objects() const { return !plan_.changes_columns() && !layout_.has_bad_rows; }
  [[nodiscard]] blocks::Cell convert_nested(const PlanColumn& column, std::string_view text, std::string& scratch);
  // Returns false if the column's form does not apply to the value.
  [[nodiscard]] bool append_in_form(const PlanColumn& column, JsonValue value);
  void append_member(const PlanColumn& column, JsonValue value);

  const Plan& plan_;
  const FileLayout& layout_;
  const Plan::Input* input_;
  std::string name_;
  JsonDocument row_;
  JsonDocument cell_;
  std::string json_;
  std::string scratch_;
  std::string problem_;
  std::vector<const PlanColumn*> json_nulls_;
  std::string marked_;  // the header or the row that mark_json_nulls has written
};

// Passes records on, converted if there are `values`.
class PlannedConsumer final : public Consumer {
 public:
  PlannedConsumer(PlannedValues* values, Consumer& next) : values_(values), next_(next) {}

  bool consume(const Record& record) override { return next_.consume(values_ != nullptr ? values_->convert_record(record) : record); }

 private:
  PlannedValues* values_;
  Consumer& next_;
};

}  // namespace sluice::readers
