// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_table.hpp"

#include <fmt/format.h>

#include <sluice/change/table_schema.hpp>

#include <algorithm>
#include <system_error>
#include <utility>

#include <sluice/gzip.hpp>

#include "connectors/lib/readers/detection.hpp"
#include "connectors/lib/readers/line_input.hpp"

namespace sluice::readers {
namespace {

constexpr std::uint64_t kCheapSurveyBytes = 1 << 20;
// Each record has the description.
constexpr std::size_t kDescribedFieldsMax = 1024;

// Describes the JSON fields of mixed types as text, and leaves the other types to the sink. Empty if there are no such fields.
std::string describe_mixed_fields(const SurveyedColumns& surveyed) {
  TableSchema schema;
  bool has_mixed = false;
  for (std::size_t i = 0; i < std::min(surveyed.names.size(), kDescribedFieldsMax); ++i) {
    const ColumnSurvey::Verdict verdict = surveyed.surveys[i].conclude({}, {.infer_types = true});
    const bool is_mixed = verdict.type.kind == TypeKind::kString && !verdict.forced_by.empty();
    schema.columns.push_back({.name = surveyed.names[i], .type = is_mixed ? verdict.type : Type()});
    has_mixed = has_mixed || is_mixed;
  }
  return has_mixed ? format_table_schema(schema) : "";
}

}  // namespace

struct CsvTable::Survey {
  Survey(SurveyInput bytes, Options settings) : input(std::move(bytes)), options(std::move(settings)) {}

  SurveyInput input;
  Options options;
  SurveyRules rules{.options = options, .keeps_bad_rows = false, .expected = {}, .is_simple = !options.csv.survey};
  SurveyedColumns columns;
  FileSurvey file{input, rules, columns};
  bool follows_pause = false;

  [[nodiscard]] bool depends_on_rest() const {
    const RecordList& list = file.recognised().list;
    return rules.may_continue && (list.is_incomplete || (list.may_start_log && !follows_pause));
  }
};

CsvTable::CsvTable(const Options& options, std::string_view name, const Position& start, CsvColumns& columns)
    : options_(options), columns_(columns) {
  const Kind kind = kind_of(start);
  if (options.csv.survey && kind == Kind::kCsv) set_layout(columns.layout(static_cast<std::uint32_t>(start.detail >> kLineInputBits)));
  const bool is_named_csv = options.format == FileFormat::kAuto && is_csv_extension(format_extension(name));
  const bool may_be_csv = options.format == FileFormat::kCsv || (is_named_csv && (kind == Kind::kCsv || kind == Kind::kUnknown));
  needs_survey_ = (options.csv.infer_types || options.csv.survey) && may_be_csv && !layout_;
  // A partly read file continues in its format. Any other name may be that of a log.
  const bool detects = options.detects_tables && options.csv.survey && options.format == FileFormat::kAuto;
  if (!detects || start.offset > 0 || options.multiline.enabled()) return;
  const std::string extension = format_extension(name);
  if (extension == ".txt" || extension == ".dat") expected_ = Expected::kText;
  if (is_json_extension(extension) || extension == ".geojson") expected_ = Expected::kJson;
  needs_survey_ = needs_survey_ || expected_ != Expected::kCsv;
}

CsvTable::~CsvTable() = default;

void CsvTable::begin_survey(SurveyInput input, bool may_continue, bool is_partly_read) {
  survey_ = std::make_unique<Survey>(std::move(input), options_);
  if (is_csv_) survey_->options.format = FileFormat::kCsv;
  survey_->options.multiline = {};  // it does not apply to CSV
  SurveyRules& rules = survey_->rules;
  rules.keeps_bad_rows = options_.csv.keep_bad_rows || (is_partly_read && options_.csv.survey) || expected_ == Expected::kJson;
  rules.expected = columns_.expected_names();
  rules.may_continue = !std::exchange(is_complete_, false) && may_continue;
  survey_->follows_pause = std::exchange(has_paused_, false);
  awaits_rest_ = awaits_pause_ = false;
}

void CsvTable::continue_survey() {
  // Only an error of the input's `read` keeps the survey.
  std::unique_ptr<Survey> survey = std::move(survey_);
  has_one_column_ = survey->file.has_one_column();
  try {
    const std::optional<SurveyedFile> file = survey->file.step();
    const bool is_useful = adopt_start(*survey);
    if (is_useful && file) adopt(*file, *survey);
    if (is_useful && !file) survey_ = std::move(survey);
  } catch (const OutcomeError&) {
    survey_ = std::move(survey);
    throw;
  } catch (const std::system_error&) {
    survey_ = std::move(survey);
    throw;
  } catch (const Problem& problem) {
    const std::string line = problem.line == 0 ? "" : fmt::format("line {}: ", problem.line);
    const ReadError::Cause cause = expected_ == Expected::kJson ? ReadError::Cause::kJson : ReadError::Cause::kCsv;
    if (stops_input(*survey)) throw ReadError(cause, line + problem.with_advice());
    (void)adopt_start(*survey);
  } catch (const std::runtime_error& error) {
    const bool has_cause = dynamic_cast<const ReadError*>(&error) != nullptr || dynamic_cast<const TextError*>(&error) != nullptr ||
                           dynamic_cast<const GzipError*>(&error) != nullptr;
    if (stops_input(*survey) && has_cause) throw;
    if (stops_input(*survey)) throw ReadError(ReadError::Cause::kCsv, error.what());
    (void)adopt_start(*survey);
  }
  needs_survey_ = survey_ != nullptr;
}

bool CsvTable::is_expected(const Recognised& found) const {
  if (expected_ == Expected::kJson) return found.kind == Kind::kJson || found.kind == Kind::kLines;
  // A log has no header, although its first lines may look like rows.
  return found.kind == Kind::kCsv && (expected_ == Expected::kCsv || found.is_evident_table);
}

bool CsvTable::adopt_start(const Survey& survey) {
  const Recognised& found = survey.file.recognised();
  if (expected_ == Expected::kText && survey.rules.may_continue && !survey.follows_pause && found.may_become_table) {
    surveyed_bytes_ = survey.input.size;
    awaits_rest_ = awaits_pause_ = true;
    return false;
  }
  // A step that starts again with other assumptions may not have come that far.
  if (!is_expected(found)) return survey.file.will_restart();
  if (expected_ != Expected::kJson) return true;
  surveyed_bytes_ = survey.input.size;
  awaits_rest_ = survey.depends_on_rest();
  awaits_pause_ = awaits_rest_ && found.list.may_start_log;
  if (awaits_rest_ || found.list.member.empty() || recoded_) return !awaits_rest_;
  recoded_ = std::make_unique<Options>(options_);
  recoded_->format = FileFormat::kJsonValues;
  recoded_->detected_list = found.list.member;
  columns_.add_notes({found.list.note}, survey.input.shown);
  return true;
}

bool CsvTable::stops_input(const Survey& survey) const {
  const Recognised& found = survey.file.recognised();
  if (expected_ == Expected::kJson) return !found.list.choices.empty() && !survey.depends_on_rest();
  return options_.csv.survey && (is_expected(found) || (expected_ == Expected::kCsv && found.kind == Kind::kUnknown));
}

void CsvTable::adopt(const SurveyedFile& file, const Survey& survey) {
  surveyed_bytes_ = std::max(surveyed_bytes_, file.end_offset);
  if (!file.is_tabular || file.rows == 0) return;
  if (expected_ == Expected::kJson) {
    description_ = describe_mixed_fields(survey.columns);
    return;
  }
  if (options_.csv.infer_types) columns_.add_file(survey.columns, file.layout.csv);
  if (options_.csv.survey) set_layout(columns_.add_layout(file, survey.input.shown));
}

void CsvTable::set_layout(std::shared_ptr<const CsvColumns::Layout> layout) {
  layout_ = std::move(layout);
  recoded_.reset();
  const bool has_other_encoding = layout_ && options_.lines.encoding == "auto" && layout_->file.encoding != "auto";
  if (!layout_ || (!has_other_encoding && expected_ != Expected::kText)) return;
  recoded_ = std::make_unique<Options>(options_);
  if (has_other_encoding) recoded_->lines.encoding = layout_->file.encoding;
  if (expected_ == Expected::kText) recoded_->format = FileFormat::kCsv;
}

void CsvTable::forget_layout() {
  set_layout(nullptr);
  surveyed_bytes_ = 0;
  needs_survey_ = true;
  is_csv_ = false;
  description_.clear();
}

// Only the first document has the list. The position tells whether it is inside that.
const Options& CsvTable::options(const Position& start) const {
  return recoded_ && (expected_ != Expected::kJson || start.offset == 0) ? *recoded_ : options_;
}

bool CsvTable::has_seen(std::uint64_t bytes) {
  // A large document is not read again for each piece that it gains.
  const bool is_costly = expected_ == Expected::kJson && awaits_rest_ && surveyed_bytes_ > kCheapSurveyBytes && bytes < 2 * surveyed_bytes_;
  if (bytes > surveyed_bytes_) (is_costly ? awaits_pause_ : needs_survey_) = true;
  return !needs_survey_;
}

bool CsvTable::covers(std::uint64_t end_offset) {
  if (end_offset <= surveyed_bytes_) return true;
  surveyed_bytes_ = end_offset;
  needs_survey_ = is_csv_ = true;
  return false;
}

}  // namespace sluice::readers
