// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_columns.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <utility>

#include <sluice/change/table_schema.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/readers/plan/planned_values.hpp"

namespace sluice::readers {
namespace {

using ChosenKind = CsvColumns::Choices::Kind;

// Each record has the description.
constexpr std::size_t kDescribedJsonFieldsMax = 1024;

// A database prints such a value in its own way: TRUE as 1, 19.9 as 19.90, and a time in another zone.
bool loses_spelling(TypeKind kind) {
  return kind == TypeKind::kBool || kind == TypeKind::kDecimal || kind == TypeKind::kTimestamp || kind == TypeKind::kTimestampTz;
}

bool has_filled_cell(const ColumnSurvey& survey) {
  return (survey.findings().forms & ~(1U << ColumnSurvey::kEmpty)) != 0;
}

bool has_converted_cells(const CsvColumns::Column& column) {
  return column.choices.kind == ChosenKind::kNumber || column.choices.kind == ChosenKind::kTime;
}

// A column of numbers or times that has since had text.
bool is_mixed(const CsvColumns::Column& column) {
  return has_converted_cells(column) && column.type.kind == TypeKind::kString;
}

// A mixed column has no described type, like a field of JSON, so the destination keeps its own. It would misread 1.234 or 01/02/2026, so
// they are still converted.
void plan_cells(const CsvColumns::Column& column, const ColumnSurvey::Verdict& verdict, PlanColumn& plan) {
  plan.type = verdict.type;
  plan.spelling = verdict.spelling;
  plan.is_undescribed = false;
  if (verdict.type.kind != TypeKind::kUnknown && !is_mixed(column)) return;
  plan.is_undescribed = true;
  plan.type = {.kind = column.choices.kind == ChosenKind::kTime ? TypeKind::kTimestamp : TypeKind::kDecimal};
  plan.spelling.is_iso = false;
}

}  // namespace

ColumnSurvey CsvColumns::new_survey() const {
  ColumnSurvey survey(!options_.survey);
  if (detects_tables_ && options_.null_values.empty()) survey.allow_missing_words();
  return survey;
}

CsvColumns::Column& CsvColumns::column(const std::string& name) {
  const auto [entry, is_new] = columns_.try_emplace(csv_column_key(name), Column{.survey = new_survey()});
  if (is_new) stored_plan_.clear();
  return entry->second;
}

Conventions CsvColumns::conventions() const {
  Conventions all = delimiters_;
  if (!options_.survey) return all;
  for (const auto& [key, column] : columns_) column.survey.contribute(all);
  return all;
}

CsvOptions CsvColumns::options_of(const Column& column) const {
  if (!options_.survey) return {.infer_types = true, .decimal_separator = DecimalSeparator::kPoint};
  const DecimalSeparator separator = options_.decimal_separator;
  return {.infer_types = true,
          .date_order = options_.date_order != DateOrder::kAuto ? options_.date_order : column.choices.order,
          .decimal_separator = separator != DecimalSeparator::kAuto ? separator : column.choices.separator};
}

ColumnSurvey::Verdict CsvColumns::conclude(const Column& column, Conventions conventions) const {
  if (column.choices.kind == ChosenKind::kText) return {};
  conventions.keeps_type = column.choices.kind != ChosenKind::kNone;
  ColumnSurvey::Verdict verdict = column.survey.conclude(conventions, options_of(column));
  // A later row may still give the column a type.
  const bool has_text = column.survey.has(ColumnSurvey::kEmpty) && (options_.survey || column.survey.findings().has_null);
  if (!has_filled_cell(column.survey) && !has_text) verdict.type = {};
  return verdict;
}

// Until a number has shown the decimal separator, 1,2 among text may be a list, and 192.168.100.200 an address.
bool CsvColumns::lacks_separator(const Column& column) const {
  return is_mixed(column) && column.choices.kind == ChosenKind::kNumber && options_of(column).decimal_separator == DecimalSeparator::kAuto;
}

void CsvColumns::check_fit(const Column& column, const std::string& name, const ColumnSurvey& merged,
                           const Conventions& conventions) const {
  if (!has_converted_cells(column) || lacks_separator(column)) return;
  const std::optional<Problem> problem = merged.find_conflict(column.choices.kind == ChosenKind::kNumber, conventions, options_of(column));
  if (problem) throw Problem(problem->line, fmt::format("in column {:?}, {}", name, problem->text), problem->choices);
}

void CsvColumns::set_type(Column& column, const std::string& name, const ColumnSurvey::Verdict& verdict) {
  if (column.is_delivered && !has_converted_cells(column) && verdict.type.kind == TypeKind::kString &&
      column.type.kind != TypeKind::kString)
    retyped_[name] = format_type(column.type);
  column.type = verdict.type;
  if (column.planned == column.survey.findings()) return;
  // A table reads 1.234 with a decimal point even if it arrives as text.
  if (lacks_separator(column) && column.survey.has(ColumnSurvey::kEitherPoint) &&
      (verdict.tie || verdict.spelling.decimal_separator == ',')) {
    ambiguous_[name] =
        "has text, and numbers such as 1.234 that are delivered with a decimal point but may mean 1234; set `csv.decimal_separator`";
  }
  column.planned = column.survey.findings();
  ++version_;
  stored_plan_.clear();
}

void CsvColumns::add_file(const SurveyedColumns& surveyed, const CsvLayout& layout) {
  Conventions delimiters = delimiters_;
  delimiters.has_semicolons = delimiters.has_semicolons || layout.delimiter == ';';
  delimiters.has_only_commas = delimiters.has_only_commas && layout.delimiter == ',';
  Conventions all = conventions();
  all.has_semicolons = delimiters.has_semicolons;
  all.has_only_commas = delimiters.has_only_commas;
  std::vector<ColumnSurvey> merged = surveyed.surveys;
  if (!detects_tables_) std::ranges::for_each(merged, &ColumnSurvey::forbid_missing_words);
  const auto for_known_columns = [&](const auto& visit) {
    for (std::size_t i = 0; i < merged.size(); ++i) {
      if (const auto known = columns_.find(csv_column_key(surveyed.names[i])); known != columns_.end()) visit(known->second, i);
    }
  };
  for_known_columns([&](const Column& known, std::size_t i) { merged[i].merge(known.planned); });
  for (const ColumnSurvey& survey : merged) survey.contribute(all);
  for_known_columns([&](const Column& known, std::size_t i) { check_fit(known, surveyed.names[i], merged[i], all); });
  delimiters_ = delimiters;
  stored_plan_.clear();
  for (std::size_t i = 0; i < merged.size(); ++i) {
    Column& added = column(surveyed.names[i]);
    merged[i].merge(added.planned);
    added.survey = std::move(merged[i]);
    set_type(added, surveyed.names[i], conclude(added, all));
  }
}

void CsvColumns::add_json_file(const SurveyedColumns& surveyed) {
  for (std::size_t i = 0; i < surveyed.names.size(); ++i) {
    auto field = std::ranges::find(json_fields_, surveyed.names[i], &JsonField::name);
    if (field == json_fields_.end() && json_fields_.size() == kDescribedJsonFieldsMax) continue;
    if (field == json_fields_.end()) field = json_fields_.insert(field, {.name = surveyed.names[i]});
    const ColumnSurvey::Verdict verdict = surveyed.surveys[i].conclude({}, {.infer_types = true});
    if (verdict.is_null || field->type.kind == TypeKind::kJson) continue;
    const bool is_nested = verdict.type.kind == TypeKind::kJson;
    const std::optional<Type> common =
        is_nested || field->type.kind == TypeKind::kUnknown ? verdict.type : values::common_type(field->type, verdict.type);
    const bool differs = field->type.kind != TypeKind::kUnknown && field->type.kind != verdict.type.kind;
    field->type = common.value_or(Type{.kind = TypeKind::kString});
    field->is_mixed = field->type.kind == TypeKind::kString && (field->is_mixed || differs || !verdict.forced_by.empty());
  }
  TableSchema schema;
  for (const JsonField& field : json_fields_) schema.columns.push_back({.name = field.name, .type = field.is_mixed ? field.type : Type()});
  json_description_ = std::ranges::any_of(json_fields_, &JsonField::is_mixed) ? format_table_schema(schema) : "";
}

void CsvColumns::add_notes(const std::vector<std::string>& notes, const std::string& file) {
  if (std::exchange(last_notes_, notes) == notes) return;
  for (const std::string& note : notes) guesses_.push_back(fmt::format("{}: {}", file, note));
}

CsvColumns::View CsvColumns::view(const std::vector<std::string>& names) {
  View view;
  for (const std::string& name : names) {
    view.columns.push_back(&column(name));
    view.plan.push_back({.source = name, .name = name});
  }
  return view;
}

// A bad row must leave no findings.
void CsvColumns::check_row(const View& view, std::span<const CsvCell> cells) {
  const Conventions all = conventions();
  try {
    for (std::size_t i = 0; const Column* const column : view.columns) {
      if (column->survey.findings() != column->planned) {
        ColumnSurvey merged;
        merged.add(cells[i], {});
        merged.merge(column->planned);
        check_fit(*column, view.plan[i].source, merged, all);
      }
      ++i;
    }
  } catch (const Problem& problem) {
    for (Column* const column : view.columns) restore(*column, column->planned);
    throw BadRow(problem.with_advice());
  }
}

void CsvColumns::restore(Column& column, ColumnSurvey::Findings findings) const {
  column.survey = new_survey();
  column.survey.merge(findings);
  column.planned = column.survey.findings();
}

void CsvColumns::settle(Column& column, const std::string& name, const ColumnSurvey::Verdict& verdict) {
  using enum ColumnSurvey::Form;
  const TypeKind kind = verdict.type.kind;
  const ColumnSurvey& survey = column.survey;
  Choices& choices = column.choices;
  // Without `csv.survey`, a later cell makes a column plain text.
  if (!options_.survey && kind == TypeKind::kString) choices.kind = ChosenKind::kText;
  if (!options_.survey || !has_filled_cell(survey) || choices.kind == ChosenKind::kText) return;
  stored_plan_.clear();
  if (choices.kind == ChosenKind::kNone) {
    if (verdict.tie && !survey.has(kText)) ambiguous_[name] = "is delivered as text, because " + verdict.tie->with_advice();
    if (!verdict.guess.empty() && verdict.forced_by.empty()) guesses_.push_back(fmt::format("CSV column {:?}: {}", name, verdict.guess));
    choices.kind = kind == TypeKind::kBool        ? ChosenKind::kBoolean
                   : values::is_number_kind(kind) ? ChosenKind::kNumber
                   : kind == TypeKind::kString    ? ChosenKind::kText
                                                  : ChosenKind::kTime;
    column.is_delivered = column.is_delivered || kind != TypeKind::kString;
  }
  if (choices.kind == ChosenKind::kNumber && !lacks_separator(column) &&
      (survey.has(kPoint) || survey.has(kComma) || survey.has(kEitherPoint) || survey.has(kEitherComma)))
    choices.separator = verdict.spelling.decimal_separator == ',' ? DecimalSeparator::kComma : DecimalSeparator::kPoint;
  if (choices.kind == ChosenKind::kTime && survey.has(kOrdered))
    choices.order = static_cast<DateOrder>(std::bit_width(verdict.spelling.date_orders));
}

bool CsvColumns::add_row(View& view, std::span<const CsvCell> cells) {
  bool is_new = view.version != version_;
  for (const CsvCell* cell = cells.data(); Column* const column : view.columns) {
    if (column->choices.kind != ChosenKind::kText) {
      column->survey.add(*cell, {});
      is_new = is_new || column->survey.findings() != column->planned || (column->awaits_value && !cell->text.empty());
    }
    ++cell;
  }
  if (!is_new) return false;
  check_row(view, cells);
  const Conventions all = conventions();
  for (std::size_t i = 0; i < view.columns.size(); ++i) {
    Column& column = *view.columns[i];
    const ColumnSurvey::Verdict verdict = conclude(column, all);
    set_type(column, view.plan[i].source, verdict);
    settle(column, view.plan[i].source, verdict);
    plan_cells(column, verdict, view.plan[i]);
    if (lacks_separator(column)) view.plan[i].spelling.decimal_separator = '\0';
    column.is_delivered = column.is_delivered || (loses_spelling(column.type.kind) && !cells[i].text.empty());
    column.awaits_value = loses_spelling(column.type.kind) && !column.is_delivered;
  }
  view.version = version_;
  return true;
}

void CsvColumns::report(const Context& context, std::string_view prefix) {
  for (const std::string& guess : std::exchange(guesses_, {})) context.log(LogLevel::kInfo, guess);
  for (const auto& [name, type] : std::exchange(retyped_, {})) {
    context.raise_condition({.code = fmt::format("{}.column_retyped", prefix),
                             .subject = name,
                             .text = fmt::format("CSV column {:?} has become text, but earlier rows were delivered as {}; a table keeps "
                                                 "that type, or has those rows in its own spelling",
                                                 name, type),
                             .hint = "Load the files again if the spelling matters, or run `sluice connector acknowledge`."});
  }
  for (const auto& [name, advice] : std::exchange(ambiguous_, {})) {
    context.raise_condition({.code = fmt::format("{}.column_ambiguous", prefix),
                             .subject = name,
                             .text = fmt::format("CSV column {:?} {}", name, advice),
                             .hint = "Change the setting and load the files again, or run `sluice connector acknowledge`."});
  }
}

}  // namespace sluice::readers
