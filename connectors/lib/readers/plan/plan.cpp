// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/plan/plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include <sluice/base64.hpp>
#include <sluice/change/table.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>

namespace sluice::readers {
namespace {

template <typename Number>
Number plan_number(JsonValue object, std::string_view name, Number max) {
  const std::int64_t number = object[name].as_int64().value_or(-1);
  if (number < 0 || number > static_cast<std::int64_t>(max)) throw std::invalid_argument(fmt::format("`{}` is missing or invalid", name));
  return static_cast<Number>(number);
}

std::vector<std::string> plan_strings(JsonValue array) {
  std::vector<std::string> texts;
  for (const JsonValue item : array) texts.emplace_back(item.text());
  return texts;
}

ValueForm read_value_form(std::string_view name) {
  constexpr auto kNames =
      std::to_array<std::string_view>({"", "json_text", "number", "padded", "interval", "elapsed", "timetz", "lsn", "era"});
  const auto* const found = std::ranges::find(kNames, name);
  if (found == kNames.end()) throw std::invalid_argument("`form` is invalid");
  return static_cast<ValueForm>(found - kNames.begin());
}

bool nests_json(const Type& type) {
  return std::ranges::any_of(type.children, [](const Type& child) { return child.kind == TypeKind::kJson || nests_json(child); });
}

PlanColumn read_plan_column(JsonValue column) {
  const JsonValue spelling = column["spelling"];
  if (column["is_file"].as_bool() == true) {
    return {.source = std::string(column["source"].text()),
            .name = column["name"].is_null() ? std::nullopt : std::optional<std::string>(column["name"].text()),
            .type = parse_type(column["type"].text())};
  }
  return {.source = std::string(column["source"].text()),
          .name = column["name"].is_null() ? std::nullopt : std::optional<std::string>(column["name"].text()),
          .type = parse_type(column["type"].text()),
          .spelling = {.found = plan_number(spelling, "found", TypeKind::kStruct),
                       .decimal_separator = plan_number(spelling, "separator", '.'),
                       .date_orders = plan_number(spelling, "orders", kAnyOrder),
                       .is_iso = spelling["iso"].as_bool() == true,
                       .is_plain = spelling["plain"].as_bool() == true,
                       .is_base64 = spelling["base64"].as_bool() == true,
                       .is_free_form = spelling["free_form"].as_bool() == true,
                       .has_missing_words = spelling["missing"].as_bool() == true},
          .form = read_value_form(column["form"].text()),
          .original = std::string(column["original"].text()),
          .rejects_padded = column["rejects_padded"].as_bool() == true,
          .rejects_codes = column["rejects_codes"].as_bool() == true,
          .keeps_excel_digits = column["excel_digits"].as_bool() == true,
          .has_durations = column["durations"].as_bool() == true};
}

}  // namespace

FileLayout read_file_layout(JsonValue layout) {
  return {.format = plan_number(layout, "format", FileFormat::kParquet),
          .encoding = std::string(layout["encoding"].text()),
          .has_bad_rows = layout["bad_rows"].as_bool() == true,
          .csv = {.delimiter = plan_number(layout, "delimiter", '~'),
                  .style = plan_number(layout, "style", QuoteStyle::kUnquoted),
                  .is_padded = layout["padded"].as_bool() == true,
                  .keeps_crlf = layout["crlf"].as_bool() == true,
                  .is_strict = layout["strict"].as_bool() == true,
                  .top_lines = plan_number<std::uint64_t>(layout, "top_lines", INT64_MAX),
                  .cells_min = plan_number(layout, "cells_min", CsvParser::kFieldsMax),
                  .usual_cells = plan_number(layout, "usual_cells", CsvParser::kFieldsMax),
                  .names = plan_strings(layout["names"]),
                  .header = plan_strings(layout["header"])},
          .array_field = std::string(layout["array_field"].text()),
          .is_sheet = layout["sheet"].as_bool() == true};
}

std::string json_quoted(std::string_view text) {
  std::string json;
  append_json_string(as_valid_utf8(text), json);
  return json;
}

std::string json_list(const std::vector<std::string>& texts) {
  std::string out;
  JsonWriter json(out);
  json.begin_array();
  for (const std::string& text : texts) json.raw(json_quoted(text));
  json.end_array();
  return out;
}

std::string ColumnSpelling::to_json() const {
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("found").number(static_cast<int>(found)).key("separator").number(decimal_separator);
  json.key("orders").number(date_orders).key("iso").boolean(is_iso).key("plain").boolean(is_plain).key("base64").boolean(is_base64);
  json.key("free_form").boolean(is_free_form).key("missing").boolean(has_missing_words).end_object();
  return out;
}

std::string FileLayout::to_json() const {
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("format").number(static_cast<int>(format)).key("encoding").raw(json_quoted(encoding));
  json.key("bad_rows").boolean(has_bad_rows).key("delimiter").number(csv.delimiter).key("style").number(static_cast<int>(csv.style));
  json.key("padded").boolean(csv.is_padded).key("crlf").boolean(csv.keeps_crlf).key("strict").boolean(csv.is_strict);
  json.key("top_lines").number(csv.top_lines).key("cells_min").number(csv.cells_min).key("usual_cells").number(csv.usual_cells);
  json.key("names").raw(json_list(csv.names)).key("header").raw(json_list(csv.header));
  if (!array_field.empty()) json.key("array_field").raw(json_quoted(array_field));
  if (is_sheet) json.key("sheet").boolean(true);
  json.end_object();
  return out;
}

Plan::Plan(std::string_view json, const Options& options) {
  JsonDocument document;
  JsonValue plan;
  try {
    plan = document.parse(json);
  } catch (const RecordError& error) {
    throw std::invalid_argument(error.what());
  }
  table_ = plan["source_table"].text();
  keeps_bad_rows_ = plan["keeps_bad_rows"].as_bool() == true;
  adds_originals_ = plan["adds_originals"].as_bool() == true;
  writes_parquet_ = plan["writes_parquet"].as_bool() == true;
  std::vector<const PlanColumn*> kept;
  for (const JsonValue entry : plan["columns"]) {
    const PlanColumn& added = columns_.emplace(entry["source"].text(), read_plan_column(entry)).first->second;
    changes_columns_ =
        changes_columns_ || added.form != ValueForm::kPlain || added.name != added.source || added.type.kind != added.spelling.found;
    if (added.name) kept.push_back(&added);
    if (added.name && entry["is_file"].as_bool() == true) file_column_ = &added;
    if (writes_parquet_ && nests_json(added.type)) nested_json_columns_.push_back(added.source);
  }
  description_ = describe_columns(table_, kept);
  changes_columns_ = changes_columns_ || file_column_ != nullptr;
  for (const JsonValue entry : plan["inputs"]) {
    inputs_.emplace(base64_decode(entry["name"].text()).value_or(""),
                    Input{inputs_.size(), base64_decode(entry["path"].text()).value_or(""), std::string(entry["shown"].text()),
                          std::string(entry["label"].text()), std::string(entry["stamp"].text()),
                          plan_number<std::uint64_t>(entry, "skipped_lines", INT64_MAX)});
  }
  for (const JsonValue entry : plan["layouts"]) {
    File added{read_file_layout(entry), options};
    added.options.format = added.layout.format;
    added.options.lines.encoding = added.layout.encoding;
    if (!added.layout.array_field.empty()) added.options.array_field = added.layout.array_field;
    for (const std::string& name : added.layout.csv.names) {
      if (column(name) == nullptr) throw std::invalid_argument(fmt::format("the column {:?} is missing", name));
    }
    layouts_.push_back(std::move(added));
  }
  if (layouts_.empty()) throw std::invalid_argument("it is not the survey of a table");
  for (const JsonValue entry : plan["files"]) files_[json_quoted(entry["name"].text())] = plan_number(entry, "layout", layouts_.size() - 1);
}

const Plan::File& Plan::file(std::string_view name) const {
  const auto found = files_.find(json_quoted(name));
  return layouts_[found == files_.end() ? 0 : found->second];
}

const Plan::Input* Plan::input(std::string_view name) const {
  const auto found = inputs_.find(name);
  return found == inputs_.end() ? nullptr : &found->second;
}

const PlanColumn* Plan::column(std::string_view source) const {
  const auto found = columns_.find(source);
  return found == columns_.end() ? nullptr : &found->second;
}

std::vector<std::string> Plan::json_text_columns() const {
  std::vector<std::string> names;
  for (const auto& [source, each] : columns_) {
    const bool has_documents = each.spelling.found != TypeKind::kList || each.type.kind == TypeKind::kList;
    if (each.form == ValueForm::kJsonText && has_documents) names.push_back(source);
  }
  return names;
}

std::string describe_columns(const std::string& table, const std::vector<const PlanColumn*>& columns) {
  TableSchema schema{.name = table};
  for (const PlanColumn* each : columns) {
    const bool is_open = each->spelling.is_free_form && each->type.kind == each->spelling.found;
    schema.columns.push_back({.name = *each->name, .type = is_open || each->is_undescribed ? Type() : each->type});
  }
  return format_table_schema(schema);
}

Options with_plan(Options options, const std::string& path) {
  if (path.empty()) return options;
  const std::ifstream file(path);
  std::ostringstream json;
  if (!(json << file.rdbuf())) throw ConfigError("/plan_file", fmt::format("{} is missing, empty or not readable", path));
  try {
    options.plan = std::make_shared<const Plan>(json.str(), options);
  } catch (const std::invalid_argument& error) {
    throw ConfigError("/plan_file", fmt::format("{} is not a valid plan: {}", path, error.what()));
  }
  options.csv.infer_types = options.csv.survey = false;  // the plan replaces the first pass, and has its own copy of the settings
  return options;
}

}  // namespace sluice::readers
