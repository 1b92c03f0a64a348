// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/plan/planned_values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/array_text.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/inference.hpp>
#include <sluice/values/notation.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/storage.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/plan/sheet_values.hpp"

namespace sluice::readers {
namespace {

using blocks::CellKind;

bool is_text_kind(TypeKind kind) {
  return kind == TypeKind::kString || kind == TypeKind::kOther || kind == TypeKind::kUnknown;
}

[[noreturn]] void reject_identifier(const PlanColumn& column, std::string_view text) {
  throw BadRow(
      fmt::format("column {0:?} holds numbers, so {1:?} would be changed. To keep it, pass --type '{0}=text', which makes the "
                  "column text. To store a number, pass --type '{0}={2}'",
                  column.source, text.substr(0, 60), format_type(column.type)));
}

blocks::Cell planned_number(const PlanColumn& column, std::string_view text, std::string& scratch) {
  const char separator = column.spelling.decimal_separator;
  const bool is_integer = values::is_integer_kind(column.type.kind);
  if (const auto plain = read_plain_number(text); plain && (plain->scale == 0 || (separator != ',' && !is_integer)))
    return {CellKind::kBare, text};
  if (column.spelling.has_missing_words && is_missing_word(trim_cell(text))) return {};
  // MySQL's booleans are integers.
  if (column.spelling.found == TypeKind::kBool) return {CellKind::kBare, trim_cell(text).size() == 4 ? "1" : "0"};
  const std::optional<SpeltNumber> number = read_spelt_number(trim_cell(text), separator == ',' ? ',' : '.');
  if (number ? column.rejects_codes && number->may_be_code : column.rejects_padded && is_zero_padded(text)) reject_identifier(column, text);
  if (!number && !column.is_undescribed && separator == ',' && text.find('.') != std::string_view::npos)
    throw BadRow(fmt::format("column {:?} has decimal commas, but also {:.60}", column.source, text));
  if (!number || (number->is_grouped && separator == '\0') || (number->may_be_code && column.is_undescribed))
    return {CellKind::kQuoted, text};
  scratch.clear();
  number->append(column.type.kind == TypeKind::kFloat || column.type.kind == TypeKind::kDouble, scratch);
  // pandas writes the integers of a column with nulls as 1.0.
  if (const std::size_t last = scratch.find_last_not_of('0'); is_integer && last != std::string::npos && scratch[last] == '.')
    scratch.resize(last);
  return {CellKind::kBare, scratch};
}

blocks::Cell planned_boolean(std::string_view text) {
  if (is_boolean_word(text)) return {CellKind::kBare, text.size() == 4 ? "true" : "false"};
  const std::string word = folded_name(std::string(trim_cell(text)));
  for (const std::string_view yes : {"t", "1", "true", "y", "yes", "on"}) {
    if (word == yes) return {CellKind::kBare, "true"};
  }
  for (const std::string_view no : {"f", "0", "false", "n", "no", "off"}) {
    if (word == no) return {CellKind::kBare, "false"};
  }
  return {CellKind::kQuoted, text};
}

blocks::Cell planned_time(const PlanColumn& column, std::string_view text, std::string& scratch) {
  if (column.spelling.is_iso || values::kind_of_time(text) != TypeKind::kString) return {CellKind::kQuoted, text};
  const std::string_view trimmed = trim_cell(text);
  std::optional<SpeltTime> time = read_spelt_time(trimmed);
  // Even before a clock that only the destination can read, the destination must not choose the order of the date.
  const std::string_view rest = time || column.is_undescribed ? "" : trimmed.substr(std::min(trimmed.find_first_of(" T"), trimmed.size()));
  if (!rest.empty()) time = read_spelt_time(trimmed.substr(0, trimmed.size() - rest.size()));
  // A destination that rounds nanoseconds keeps the cell as it was written.
  if (!time || (time->has_nanoseconds() && values::kind_of_time(text, kSpeltSecondDigitsMax) != TypeKind::kString))
    return {CellKind::kQuoted, text};
  const unsigned order = time->orders & (time->is_evident ? kAnyOrder : column.spelling.date_orders);
  if (!std::has_single_bit(order)) {
    throw BadRow(
        fmt::format("the date {:.60} in column {:?} {} csv.date_order", text, column.source, order == 0 ? "does not fit" : "needs"));
  }
  scratch.clear();
  time->append(order, scratch);
  return {CellKind::kQuoted, scratch.append(rest)};
}

blocks::Cell planned_bytes(std::string_view text, std::string& scratch) {
  scratch.clear();
  const bool is_hex = text.starts_with("\\x") && values::decode_hex(text.substr(2), scratch);
  scratch = base64_encode(is_hex ? scratch : text);
  return {CellKind::kQuoted, scratch};
}

// ISO 8601 has a sign before an unusual year, and counts 1 BC as the year 0.
std::string with_era(std::string_view time) {
  if (time.starts_with('+')) time.remove_prefix(1);
  const std::size_t end = std::min(time.find('-', 1), time.size());
  const std::int64_t year = values::parse_integer(time.substr(0, end)).value_or(1);
  return year > 0 || year < INT32_MIN ? std::string(time) : fmt::format("{:04}{} BC", 1 - year, time.substr(end));
}

// Converts the values that Parquet has for a database's type back to its text.
void append_unstored(ValueForm form, JsonValue value, std::string& out) {
  if (value.kind() == JsonKind::kArray) {
    JsonWriter json(out, JsonWriter::Text::kUnchecked);
    json.begin_array();
    for (const JsonValue item : value) append_unstored(form, item, json.next_value());
    json.end_array();
    return;
  }
  if (form == ValueForm::kEra)
    return value.kind() == JsonKind::kString ? append_json_string(with_era(value.text()), out) : value.append_json(out);
  std::string_view number = value.text();
  if (value.kind() != JsonKind::kNumber) return value.append_json(out);
  if (form == ValueForm::kPadded) {
    const auto parts = values::split_number(number);
    const bool has_fraction = parts && parts->written_scale > 0 && !parts->written_exponent;
    if (has_fraction) number = number.substr(0, number.find_last_not_of('0') + 1);
    out += number.substr(0, number.size() - (number.ends_with('.') ? 1 : 0));
    return;
  }
  Notation notation{.kind = Notation::Kind::kInterval};
  if (form == ValueForm::kElapsed) notation = {.kind = Notation::Kind::kElapsed, .digits = 6};
  if (form == ValueForm::kZonedTime) notation.kind = Notation::Kind::kZonedTime;
  if (form == ValueForm::kLogPosition) notation.kind = Notation::Kind::kLogPosition;
  append_json_string(values::in_notation(number, notation), out);
}

// Unlike JSON, PostgreSQL's text of an array tells the document `null` from a missing item.
void append_document_array(JsonValue items, bool strings_are_documents, std::string& out) {
  out += '{';
  for (const JsonValue item : items) {
    if (out.size() > 1) out += ',';
    if (item.is_null()) {
      out += "NULL";
    } else if (strings_are_documents && item.kind() == JsonKind::kString) {
      values::append_array_item(item.text(), out);
    } else {
      std::string text;
      item.append_json(text);
      values::append_array_item(text, out);
    }
  }
  out += '}';
}

}  // namespace

JsonValue parse_json_row(JsonDocument& document, std::string_view text) {
  try {
    const JsonValue row = document.parse(text);
    if (row.kind() != JsonKind::kObject) throw BadRow("the row is not a JSON object");
    return row;
  } catch (const RecordError& error) {
    throw BadRow(is_utf8(text) ? error.what() : "the row is not valid UTF-8");
  }
}

void append_json_cell(const blocks::Cell& cell, std::string& out) {
  if (cell.kind == CellKind::kQuoted) return append_json_string(cell.text, out);
  out += cell.kind == CellKind::kNull ? "null" : cell.text;
}

blocks::Cell convert_scalar(const PlanColumn& column, std::string_view text, std::string& scratch) {
  using enum TypeKind;
  const TypeKind kind = column.type.kind;
  if (is_text_kind(kind)) return {CellKind::kQuoted, text};
  if (kind == kBinary) return planned_bytes(text, scratch);
  if (text.empty()) return {};
  if (values::is_number_kind(kind)) return planned_number(column, text, scratch);
  if (kind == kBool) return planned_boolean(text);
  if (kind == kDate || kind == kTimestamp || kind == kTimestampTz) return planned_time(column, text, scratch);
  return {CellKind::kQuoted, text};
}

blocks::Cell PlannedValues::convert(const PlanColumn& column, std::string_view text, std::string& scratch) {
  using enum TypeKind;
  const TypeKind kind = column.type.kind;
  if (text.empty() && column.form == ValueForm::kJsonText) return {};
  if (const auto cell = layout_.is_sheet ? convert_sheet_cell(column, text, scratch) : std::nullopt) return *cell;
  const bool is_nested = kind == kJson || kind == kList || kind == kMap || kind == kStruct;
  return is_nested && !text.empty() ? convert_nested(column, text, scratch) : convert_scalar(column, text, scratch);
}

blocks::Cell PlannedValues::convert_nested(const PlanColumn& column, std::string_view text, std::string& scratch) {
  // PostgreSQL writes an array as {1,2} or [0:1]={1,2}.
  if (column.type.kind == TypeKind::kList && !trim_cell(text).ends_with(']')) return {CellKind::kQuoted, text};
  try {
    const JsonValue value = cell_.parse(text);
    if (value.is_null()) {
      if (column.type.kind == TypeKind::kJson) json_nulls_.push_back(&column);
      return {};
    }
    if (value.kind() == JsonKind::kString) return {CellKind::kQuoted, scratch.assign(value.text())};
    scratch.clear();
    if (column.form == ValueForm::kJsonText && value.kind() == JsonKind::kArray) {
      append_document_array(value, /*strings_are_documents=*/false, scratch);
      return {CellKind::kQuoted, scratch};
    }
    value.append_json(scratch);
  } catch (const RecordError& error) {
    throw BadRow(fmt::format("column {:?} needs JSON: {}", column.source, error.what()));
  }
  return {CellKind::kBare, scratch};
}

bool PlannedValues::append_in_form(const PlanColumn& column, JsonValue value) {
  const bool is_parquet = layout_.format == FileFormat::kParquet;
  if (column.form == ValueForm::kJsonText) {
    const bool has_text = is_parquet || (layout_.format == FileFormat::kAvro && column.spelling.found == TypeKind::kString);
    const bool is_list = column.type.kind == TypeKind::kList;
    if ((has_text && value.kind() == JsonKind::kString) || (is_list && value.kind() != JsonKind::kArray)) return false;
    scratch_.clear();
    is_list ? append_document_array(value, is_parquet, scratch_) : value.append_json(scratch_);
    append_json_string(scratch_, json_);
  } else if (column.form == ValueForm::kNumber) {
    value.append_json(json_);
  } else {
    if (!is_parquet) return false;
    append_unstored(column.form, value, json_);
  }
  return true;
}

void PlannedValues::append_member(const PlanColumn& column, JsonValue value) {
  if (column.form != ValueForm::kPlain && !value.is_null() && append_in_form(column, value)) return;
  const TypeKind kind = column.type.kind;
  if (kind == column.spelling.found || value.is_null()) return value.append_json(json_);
  if (kind == TypeKind::kString && column.spelling.found == TypeKind::kBinary) {
    const auto bytes = base64_decode(value.text());
    if (!bytes || !is_utf8(*bytes)) throw BadRow(fmt::format("the bytes for the text column {:?} are not UTF-8", column.source));
    return append_json_string(*bytes, json_);
  }
  if (value.kind() == JsonKind::kString) {
    // In a file with types, only a column of strings can hold the text of a JSON document.
    const bool has_types = layout_.format == FileFormat::kParquet || layout_.format == FileFormat::kAvro;
    const bool is_json = kind == TypeKind::kJson && !(has_types && column.spelling.found == TypeKind::kString);
    if (is_json || (kind == TypeKind::kBinary && column.spelling.is_base64)) return value.append_json(json_);
    return append_json_cell(convert(column, value.text(), scratch_), json_);
  }
  if (is_text_kind(kind)) {
    scratch_.clear();
    value.append_json(scratch_);
    return append_json_string(scratch_, json_);
  }
  if (value.text().empty() || (kind != TypeKind::kBool && !values::is_integer_kind(kind))) return value.append_json(json_);
  // A JSON number has a decimal point, whatever the column's strings have.
  append_json_cell(convert({.type = {.kind = kind}, .spelling = {.found = column.spelling.found}}, value.text(), scratch_), json_);
}

std::string_view PlannedValues::convert_object(std::string_view text) {
  if (keeps_objects()) return text;
  json_.clear();
  JsonWriter json(json_, JsonWriter::Text::kUnchecked);
  json.begin_object();
  const JsonValue row = parse_json_row(row_, text);
  for (const JsonValue member : row) {
    const PlanColumn* const column = plan_.column(member.key());
    if (column != nullptr && !column->name) continue;
    // Each branch below appends one value to json_.
    json.key(column != nullptr ? *column->name : member.key()).next_value();
    const JsonValue original = column == nullptr || column->original.empty() ? JsonValue() : row[column->original];
    if (original.kind() == JsonKind::kString) {
      append_json_cell(convert(*column, original.text(), scratch_), json_);
    } else {
      column != nullptr ? append_member(*column, member) : member.append_json(json_);
    }
  }
  if (const PlanColumn* const column = plan_.file_column()) json.key(*column->name).string(label());
  json.end_object();
  return json_;
}

Record PlannedValues::bad_record(std::string_view text, std::string_view place, std::string_view cause) {
  json_nulls_.clear();
  if (!plan_.keeps_bad_rows()) {
    using enum ReadError::Cause;
    const FileFormat format = layout_.format;
    throw ReadError(format == FileFormat::kCsv       ? kCsv
                    : format == FileFormat::kAvro    ? kAvro
                    : format == FileFormat::kParquet ? kParquet
                                                     : kJson,
                    fmt::format("{}: {}", place, cause));
  }
  problem_ = fmt::format("{} {}: {}", name_, place, cause);
  return {.text = text, .bad_row = problem_};
}

void PlannedValues::mark_json_nulls(Record& record) {
  std::vector<std::string> names;
  for (const PlanColumn* const column : json_nulls_) {
    if (column->name) names.push_back(plan_.adds_originals() ? values::original_column(*column->name) : *column->name);
  }
  json_nulls_.clear();
  if (names.empty()) return;
  if (!plan_.adds_originals()) {
    record.json_nulls = marked_ = json_list(names);
    return;
  }
  marked_.clear();
  JsonWriter json(marked_, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (const JsonValue member : parse_json_row(row_, record.text)) {
    if (std::ranges::find(names, member.key()) == names.end()) json.key(member.key()).value(member);
  }
  for (const std::string& name : names) json.raw_key(json_quoted(name)).string("null");
  json.end_object();
  record.text = marked_;
}

Record PlannedValues::convert_record(const Record& record, const std::vector<std::string_view>& json_nulls) {
  Record converted = record;
  try {
    converted.text = convert_object(record.text);
    converted.table_schema = plan_.description();
    for (const std::string_view source : json_nulls) {
      const PlanColumn* const column = plan_.column(source);
      if (column != nullptr && column->type.kind == TypeKind::kJson) json_nulls_.push_back(column);
    }
    if (layout_.format == FileFormat::kParquet) {
      for (const std::string& source : plan_.nested_json_columns()) json_nulls_.push_back(plan_.column(source));
    }
    mark_json_nulls(converted);
  } catch (const BadRow& error) {
    const char* const unit = layout_.format == FileFormat::kParquet ? "row" : "before byte";
    converted = bad_record(record.text, fmt::format("{} {}", unit, record.end_offset), error.what());
    converted.end_offset = record.end_offset;
  }
  return converted;
}

}  // namespace sluice::readers
