// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include <sluice/gzip.hpp>

#include "connectors/lib/readers/detection.hpp"
#include "connectors/lib/readers/line_input.hpp"

namespace sluice::readers {

struct CsvTable::Survey {
  Survey(SurveyInput bytes, Options settings) : input(std::move(bytes)), options(std::move(settings)) {}

  SurveyInput input;
  Options options;
  SurveyRules rules{.options = options, .keeps_bad_rows = false, .expected = {}, .is_csv_only = true, .is_simple = !options.csv.survey};
  SurveyedColumns columns;
  FileSurvey file{input, rules, columns};
};

CsvTable::CsvTable(const Options& options, std::string_view name, const Position& start, CsvColumns& columns)
    : options_(options), columns_(columns) {
  const Kind kind = kind_of(start);
  if (options.csv.survey && kind == Kind::kCsv) set_layout(columns.layout(static_cast<std::uint32_t>(start.detail >> kLineInputBits)));
  const bool is_named_csv = options.format == FileFormat::kAuto && is_csv_extension(format_extension(name));
  const bool may_be_csv = options.format == FileFormat::kCsv || (is_named_csv && (kind == Kind::kCsv || kind == Kind::kUnknown));
  needs_survey_ = (options.csv.infer_types || options.csv.survey) && may_be_csv && !layout_;
}

CsvTable::~CsvTable() = default;

void CsvTable::begin_survey(SurveyInput input, bool may_continue, bool is_partly_read) {
  survey_ = std::make_unique<Survey>(std::move(input), options_);
  if (is_csv_) survey_->options.format = FileFormat::kCsv;
  SurveyRules& rules = survey_->rules;
  rules.keeps_bad_rows = options_.csv.keep_bad_rows || (is_partly_read && options_.csv.survey);
  rules.expected = columns_.expected_names();
  rules.may_continue = may_continue;
}

void CsvTable::continue_survey() {
  // Only an error of the input's `read` keeps the survey.
  std::unique_ptr<Survey> survey = std::move(survey_);
  has_one_column_ = survey->file.has_one_column();
  try {
    const std::optional<SurveyedFile> file = survey->file.step();
    if (file) adopt(*file, *survey);
    if (!file) survey_ = std::move(survey);
  } catch (const OutcomeError&) {
    survey_ = std::move(survey);
    throw;
  } catch (const std::system_error&) {
    survey_ = std::move(survey);
    throw;
  } catch (const Problem& problem) {
    const std::string line = problem.line == 0 ? "" : fmt::format("line {}: ", problem.line);
    if (options_.csv.survey) throw ReadError(ReadError::Cause::kCsv, line + problem.with_advice());
  } catch (const std::runtime_error& error) {
    const bool has_cause = dynamic_cast<const ReadError*>(&error) != nullptr || dynamic_cast<const TextError*>(&error) != nullptr ||
                           dynamic_cast<const GzipError*>(&error) != nullptr;
    if (options_.csv.survey && has_cause) throw;
    if (options_.csv.survey) throw ReadError(ReadError::Cause::kCsv, error.what());
  }
  needs_survey_ = survey_ != nullptr;
}

void CsvTable::adopt(const SurveyedFile& file, const Survey& survey) {
  surveyed_bytes_ = std::max(surveyed_bytes_, file.end_offset);
  if (!file.is_tabular || file.rows == 0) return;
  if (options_.csv.infer_types) columns_.add_file(survey.columns, file.layout.csv);
  if (options_.csv.survey) set_layout(columns_.add_layout(file, survey.input.shown));
}

void CsvTable::set_layout(std::shared_ptr<const CsvColumns::Layout> layout) {
  layout_ = std::move(layout);
  recoded_.reset();
  if (!layout_ || options_.lines.encoding != "auto" || layout_->file.encoding == "auto") return;
  recoded_ = std::make_unique<Options>(options_);
  recoded_->lines.encoding = layout_->file.encoding;
}

void CsvTable::forget_layout() {
  set_layout(nullptr);
  surveyed_bytes_ = 0;
  needs_survey_ = true;
  is_csv_ = false;
}

bool CsvTable::covers(std::uint64_t end_offset) {
  if (end_offset <= surveyed_bytes_) return true;
  surveyed_bytes_ = end_offset;
  needs_survey_ = is_csv_ = true;
  return false;
}

}  // namespace sluice::readers
