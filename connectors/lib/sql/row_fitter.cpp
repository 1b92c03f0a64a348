// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/row_fitter.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/values/bytes.hpp>
#include <sluice/values/calendar.hpp>
#include <sluice/values/notation.hpp>
#include <sluice/values/scalars.hpp>
#include <sluice/values/spelling.hpp>
#include <sluice/values/times.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sql/usual_values.hpp"
#include "connectors/lib/sql/value_check.hpp"

namespace sluice::sql {
namespace {

using values::Fit;

void append_stored_moment(const values::Value& value, bool has_zone, std::string& out) {
  const std::size_t start = out.size();
  value.kind == TypeKind::kDate ? values::append_date(value.integer, out)
                                : values::append_timestamp(value.integer, value.scale, has_zone, out);
  values::use_database_year(out, start);
}

void append_stored_array(const values::Value& list, std::string& out) {
  std::string text;
  out += '{';
  for (const values::Value& item : list.items()) {
    if (&item != list.items().data()) out += ',';
    text.clear();
    if (item.is_null()) {
      out += "NULL";
      continue;
    }
    item.kind == TypeKind::kBinary ? values::append_hex(item.text, text += "\\x") : append_stored_text(item, ValueSyntax::kPostgres, text);
    values::append_array_item(text, out);
  }
  out += '}';
}

// "007" is more than the number 7, and 1 is not true.
bool loses_spelling(JsonValue value, TypeKind kind) {
  const std::string_view text = value.text();
  if (kind == TypeKind::kBool) return text != "true" && text != "false";
  return values::is_number_kind(kind) && value.kind() == JsonKind::kString && !values::is_non_finite(text) &&
         !values::split_number(text, values::NumberSyntax::kJson);
}

bool loses_described_text(const Field& field, TypeKind kind, const rows::Description* row) {
  if (row == nullptr || !row->is_declared || !values::loses_text(field.value, kind)) return false;
  const Type* const type = row->declared_type(field.name);
  return type != nullptr && type->kind == TypeKind::kString;
}

// Rewrites other spellings that the servers accept, such as TRUE, +.5, a UUID without hyphens, or a time that ends with UTC.
std::string standard_spelling(std::string_view given, TypeKind kind) {
  given.remove_prefix(std::min(given.find_first_not_of(' '), given.size()));
  std::string text = lower_case(given.substr(0, given.find_last_not_of(' ') + 1));
  if (values::is_number_kind(kind)) {
    if (text.starts_with('+') && !text.starts_with("+-")) text.erase(0, 1);
    if (text.starts_with('.') || text.starts_with("-.")) text.insert(text.find('.'), 1, '0');
  } else if (kind == TypeKind::kUuid && text.size() == 32) {
    for (const std::size_t at : {8U, 13U, 18U, 23U}) text.insert(at, 1, '-');
  } else if (const std::size_t space = text.rfind(' '); values::is_time_kind(kind) && space != std::string::npos) {
    if (text.ends_with(" utc") || text.ends_with(" gmt")) text.replace(space + 1, 3, "+00");
    if (text[space + 1] == '+' || text[space + 1] == '-') text.erase(space, 1);
  }
  return text;
}

}  // namespace

void append_stored_text(const values::Value& value, ValueSyntax syntax, std::string& out) {
  using enum TypeKind;
  if (value.kind == kBool && syntax == ValueSyntax::kPostgres) {
    out += value.integer != 0 ? 't' : 'f';  // as a binary COPY expects it
  } else if (value.kind == kBool || values::is_integer_kind(value.kind)) {
    out += std::to_string(value.integer);
  } else if (value.kind == kFloat || value.kind == kDouble) {
    fmt::format_to(std::back_inserter(out), "{}", value.real);
  } else if (value.kind == kTime) {
    values::append_time(value.integer, value.scale, out);
  } else if (values::is_time_kind(value.kind)) {
    append_stored_moment(value, value.kind == kTimestampTz && syntax == ValueSyntax::kPostgres, out);
  } else if (value.kind == kList) {
    syntax == ValueSyntax::kPostgres ? append_stored_array(value, out) : values::append_json(value, values::JsonStyle::kNative, out);
  } else {
    out += value.text;
  }
}

std::vector<std::string> RowFitter::fit_row(RowChange& change, const rows::Description& row) {
  const bool has_database_text = row.has_database_text;
  if (settings_.load.has_plan()) {
    start_row(settings_.load_target);
    for (Field& field : change.values) fit_loaded(field, row);
    return add_originals(change.values);
  }
  start_row(change.table);
  for (std::vector<Field>* const fields : {&change.match, &change.values}) {
    const bool is_plain_json = syntax_ == ValueSyntax::kPostgres && !row.is_declared && !has_database_text && fields == &change.values;
    for (Field& field : *fields) {
      const Column* const column = field.column;
      if (column == nullptr || !column->chosen || !settings_.fits_values()) continue;
      const std::string_view text = field.value.text();
      if (is_plain_json && !column->is_key && fits_unchanged(text, measure_usual_number(text), column->storage)) continue;
      if (column->is_key && column->storage.kind == TypeKind::kBinary && !field.value.exists() && !field.is_payload && !has_database_text) {
        // A record key that is not a JSON object has the same text as the field.
        if (values::decode_scalar(field.bytes, column->storage, value_) != Fit::kExact) throw values::key_misfit(table_, column->name);
        field.bytes = next_text() = value_.text;
      }
      const rows::Column* const source = row.has_notations ? row.find_declared(field.name) : nullptr;
      const Fit result = source != nullptr ? fit(field, values::with_notation(column->storage, source->type), has_database_text, &row)
                                           : fit(field, column->storage, has_database_text, &row);
      if (result <= Fit::kRespelled) continue;
      if (column->is_key || fields == &change.match) throw values::key_misfit(table_, column->name);
    }
  }
  return add_originals(change.values);
}

bool RowFitter::forbids_rounding(const Column& column, const rows::Description& row) const {
  if (settings_.allow_rounding || column.generated || !may_round(column)) return false;
  if (settings_.mode == Mode::kCdc || settings_.load.has_plan()) return true;
  if (column.chosen && settings_.fits_values()) return false;
  return !column.is_approximate || !settings_.allow_approximation || row.has_native_types();
}

const Field* RowFitter::find_rounded(const std::vector<Field>& fields, const rows::Description& row) const {
  const auto found = std::ranges::find_if(fields, [&](const Field& field) {
    return field.column != nullptr && forbids_rounding(*field.column, row) &&
           check_fit(field.value, *field.column, row.has_database_text) == Fit::kRounded;
  });
  return found == fields.end() ? nullptr : &*found;
}

// A load keeps an original only where Sluice chose the column's type for such values. The server judges any other misfit.
void RowFitter::fit_loaded(Field& field, const rows::Description& row) {
  if (field.column == nullptr) return;
  const bool has_database_text = row.has_database_text;
  const Column& column = *field.column;
  if (column.storage.kind == TypeKind::kJson && settings_.load.sends_text(field.name)) return;
  const Field given = field;
  const bool is_chosen = column.chosen && settings_.fits_values();
  Fit result = Fit::kExact;
  if (is_chosen || (syntax_ == ValueSyntax::kMysql && column.storage.kind == TypeKind::kJson)) {
    result = fit(field, column.storage, has_database_text, &row);
  } else if (column.kind == TypeKind::kBinary) {
    result = fit(field, {.kind = TypeKind::kBinary}, has_database_text);
  } else if (column.kind == TypeKind::kList && column.base_type == "bytea[]" && field.value.kind() == JsonKind::kArray) {
    result = fit(field, {.kind = TypeKind::kList, .children = {{.kind = TypeKind::kBinary}}}, has_database_text);
  }
  if (result == Fit::kExact) return;
  const LoadSettings& load = settings_.load;
  const auto planned = std::ranges::find(load.columns, given.value.key(), &LoadColumn::name);
  const bool is_inferred = planned != load.columns.end() && planned->is_inferred && std::ranges::count(load.key, planned->name) == 0;
  if (is_chosen && is_inferred && (!load.direct || column.originals != nullptr)) return;
  misfits_.pop_back();
  if (result > Fit::kRespelled) field = given;
}

void RowFitter::start_row(std::string_view table) {
  table_ = table;
  misfits_.clear();
  used_texts_ = 0;
}

std::string& RowFitter::next_text() {
  if (used_texts_ == texts_.size()) texts_.emplace_back();
  std::string& text = texts_[used_texts_++];
  text.clear();
  return text;
}

Fit RowFitter::fit(Field& field, const values::Storage& storage, bool has_database_text, const rows::Description* row) {
  const TypeKind kind = storage.kind;
  if (!field.value.exists() || field.value.is_null() || (kind == TypeKind::kBinary && has_database_text)) return Fit::kExact;
  if (kind == TypeKind::kInt64 && field.value.as_int64()) return Fit::kExact;
  Fit result = decoder_.decode(field.value, storage, has_database_text, value_);
  if (value_.is_null() && field.value.kind() == JsonKind::kString && !has_database_text && kind != TypeKind::kBinary) {
    result = values::decode_scalar(standard_spelling(field.value.text(), kind), storage, value_);
    if (storage.adjust != nullptr && !value_.is_null()) result = std::max(result, storage.adjust(value_));
  }
  // MySQL stores its own zero dates, and times beyond a day.
  if (value_.is_null() && has_database_text && values::is_time_kind(kind) && syntax_ == ValueSyntax::kMysql) return Fit::kExact;
  if (result == Fit::kExact && !has_database_text && (loses_spelling(field.value, kind) || loses_described_text(field, kind, row)))
    result = Fit::kRounded;
  if (result == Fit::kExact && !storage.notation && (kind == TypeKind::kDecimal || kind == TypeKind::kDouble)) return result;
  if (result != Fit::kExact) note_misfit(field, result);
  field.value = value_.is_null() ? null_ : JsonValue();
  std::string& text = next_text();
  if (!value_.is_null()) append_stored_text(value_, syntax_, text);
  field.bytes = text;
  return result;
}

Field& RowFitter::original_field(const Column& column, std::vector<Field>& fields) {
  const Column* const originals = column.originals;
  const std::string& name =
      *(originals != nullptr ? names_.insert(originals->name) : names_.insert(values::original_column(column.name))).first;
  const auto sent = std::ranges::find(fields, name, &Field::name);
  return sent != fields.end() ? *sent : fields.emplace_back(Field{.name = name, .value = null_, .column = originals});
}

std::vector<std::string> RowFitter::add_originals(std::vector<Field>& fields) {
  for (std::size_t i = 0, count = fields.size(); i < count; ++i) {
    const Column* const column = fields[i].column;
    if (column != nullptr && column->originals != nullptr) static_cast<void>(original_field(*column, fields));
  }
  std::vector<std::string> missing;
  for (const Misfit& misfit : misfits_) {
    Field& original = original_field(*misfit.column, fields);
    if (original.column == nullptr && std::ranges::count(missing, original.name) == 0) missing.emplace_back(original.name);
    if (original.column == nullptr && !settings_.may_add_column()) {
      throw RecordError(syntax_ == ValueSyntax::kMysql ? "mysql.record" : "postgres.record",
                        fmt::format("a value does not fit column {}.{}", table_, misfit.column->name),
                        {.hint = fmt::format("Add the text column {} to keep such values, or remove `create_scope`.", original.name)});
    }
    report_.add(table_, misfit.column->name, misfit.fit);
    // An original that the source has sent takes precedence.
    if (!original.value.is_null()) continue;
    std::string& text = next_text();
    values::append_original(misfit.value, text);
    original.value = {};
    original.bytes = text;
  }
  misfits_.clear();
  return missing;
}

}  // namespace sluice::sql
