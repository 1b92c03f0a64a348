// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/context.hpp>

#include "connectors/lib/readers/survey/file_survey.hpp"

namespace sluice::readers {

// The plan of a running connector: the columns of all its CSV files, and with `csv.survey` their layouts. Columns with the same name,
// ignoring case, have one type. It only ever widens. Not thread-safe.
class CsvColumns {
 public:
  // What the delivered values of a column have settled.
  struct Choices {
    enum class Kind : std::uint8_t { kNone, kText, kBoolean, kNumber, kTime };

    Kind kind = Kind::kNone;
    DecimalSeparator separator = DecimalSeparator::kAuto;
    DateOrder order = DateOrder::kAuto;
  };
  struct Column {
    ColumnSurvey survey;
    ColumnSurvey::Findings planned = {};  // those that `type` is made from
    Choices choices = {};
    bool is_delivered = false;  // with a type that loses the spelling
    bool awaits_value = false;  // that would set is_delivered
    Type type = {};
    std::string name = {};  // as the first file spells it, with `csv.survey`
  };
  // The columns of one reader's file.
  struct View {
    std::vector<Column*> columns = {};
    std::vector<PlanColumn> plan = {};
    std::uint64_t version = 0;
  };
  struct Layout {
    std::uint32_t id = 0;  // a hash of `json`, and never 0
    FileLayout file = {};
    std::string json = {};
  };

  CsvColumns() = default;
  // Continues with the results of stored() and stored_plan(). Throws std::runtime_error if they are corrupt.
  CsvColumns(CsvOptions options, std::span<const std::uint64_t> stored, std::string_view stored_plan, bool detects_tables = false);
  // Throws as the constructor does.
  static void check(std::span<const std::uint64_t> stored, std::string_view stored_plan) {
    (void)CsvColumns({.survey = true}, stored, stored_plan);
  }

  // These two are for the source's state. The readers' README has the formats.
  [[nodiscard]] std::vector<std::uint64_t> stored() const;
  [[nodiscard]] const std::string& stored_plan() const;
  // Logs the new guesses, and raises the lasting warnings PREFIX.column_retyped and PREFIX.column_ambiguous.
  void report(const Context& context, std::string_view prefix);

  // Adds the survey of a file with rows. Throws Problem, and changes nothing, if its cells contradict the delivered ones.
  void add_file(const SurveyedColumns& surveyed, const CsvLayout& layout);
  // Adds the survey of a JSON file. It is not stored, because it matters only for the creation of columns.
  void add_json_file(const SurveyedColumns& surveyed);
  // Describes the JSON fields of mixed types as text, and leaves the other types to the sink. Empty if there are no such fields.
  [[nodiscard]] const std::string& json_description() const { return json_description_; }
  // Takes the guesses about a file, for report().
  void add_notes(const std::vector<std::string>& notes, const std::string& file);
  [[nodiscard]] std::shared_ptr<const Layout> add_layout(const SurveyedFile& file, const std::string& name);
  // Null if the layout is no longer stored.
  [[nodiscard]] std::shared_ptr<const Layout> layout(std::uint32_t id) const;
  // The names of the last layout that has a header.
  [[nodiscard]] std::vector<std::string> expected_names() const;

  [[nodiscard]] View view(const std::vector<std::string>& names);
  // Widens the types for a row that will be delivered. Returns true if it has rewritten the view's plan. Throws BadRow.
  [[nodiscard]] bool add_row(View& view, std::span<const CsvCell> cells);

 private:
  struct JsonField {
    std::string name;
    Type type = {};
    bool is_mixed = false;
  };

  [[nodiscard]] ColumnSurvey new_survey() const;
  [[nodiscard]] Column& column(const std::string& name);
  [[nodiscard]] Conventions conventions() const;
  [[nodiscard]] CsvOptions options_of(const Column& column) const;
  [[nodiscard]] ColumnSurvey::Verdict conclude(const Column& column, Conventions conventions) const;
  [[nodiscard]] bool lacks_separator(const Column& column) const;
  void check_fit(const Column& column, const std::string& name, const ColumnSurvey& merged, const Conventions& conventions) const;
  void check_row(const View& view, std::span<const CsvCell> cells);
  void set_type(Column& column, const std::string& name, const ColumnSurvey::Verdict& verdict);
  void settle(Column& column, const std::string& name, const ColumnSurvey::Verdict& verdict);
  void restore(Column& column, ColumnSurvey::Findings findings) const;
  void restore_plan(std::span<const std::uint64_t> stored, JsonValue plan);
  void restore_layouts(JsonValue plan);
  void keep(std::shared_ptr<const Layout> layout);

  CsvOptions options_;
  bool detects_tables_ = false;
  std::vector<JsonField> json_fields_;
  std::string json_description_;
  std::map<std::uint64_t, Column> columns_;            // by a hash of the name
  std::deque<std::shared_ptr<const Layout>> layouts_;  // the last one was used last
  std::size_t layout_bytes_ = 0;
  Conventions delimiters_;               // without what the columns contribute
  std::uint64_t version_ = 1;            // changes with any findings or choices
  mutable std::string stored_plan_;      // empty if it is outdated
  std::vector<std::string> last_notes_;  // a series of similar files is logged once
  // Not reported yet.
  std::map<std::string, std::string> retyped_;  // the earlier type of each column
  std::map<std::string, std::string> ambiguous_;
  std::vector<std::string> guesses_;
};

// The key of a column in CsvColumns and in the stored form.
[[nodiscard]] std::uint64_t csv_column_key(const std::string& name);

}  // namespace sluice::readers
