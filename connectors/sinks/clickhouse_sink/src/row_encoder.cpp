// SPDX-License-Identifier: Apache-2.0
#include "row_encoder.hpp"

#include <algorithm>
#include <cfloat>

#include <sluice/json_writer.hpp>
#include <sluice/values/notation.hpp>
#include <sluice/values/spelling.hpp>

#include "column_ddl.hpp"
#include "table_creator.hpp"

namespace sluice::clickhouse_sink {
namespace {

constexpr std::size_t kCachedStoragesMax = 4096;

bool lacks_value(JsonValue field) {
  return !field.exists() || field.is_null();
}

// The server would misread even an undescribed field for such a column, or a missing one.
bool always_needs_decoding(const Column& column) {
  return (is_nested(column.stored) || column.stored.kind == TypeKind::kBinary || column.needs_value()) && is_sinks_comment(column.comment);
}

// The sink has chosen the scale, so even an undescribed number with more places is rounded and not rejected.
bool is_sinks_decimal(const Column& column) {
  return column.stored.kind == TypeKind::kDecimal && is_sinks_comment(column.comment);
}

bool may_exceed_double(JsonValue field) {
  return field.kind() == JsonKind::kNumber && field.text().size() > DBL_DIG;
}

}  // namespace

values::Fit RowEncoder::decode(const std::string& name, const Column& column, JsonValue field) {
  static const Type kUndescribed;
  const Type* const described = declared_type(schema_, name);
  const Type& source = described != nullptr ? *described : kUndescribed;
  const bool has_database_text = schema_ != nullptr && schema_->has_database_text;
  if (storages_.size() >= kCachedStoragesMax) storages_.clear();
  CachedStorage& cached = storages_[name];
  if (cached.stored != column.stored || cached.source != source || cached.has_database_text != has_database_text) {
    cached = {column.stored, source, has_database_text,
              values::with_notation(
                  storage_of(column.stored, source, {.has_all_years = server_.stores_all_years(), .has_database_text = has_database_text}),
                  source)};
  }
  const values::Fit fit = decoder_.decode(field, cached.storage, has_database_text, value_);
  const bool is_text = source.kind == TypeKind::kString || (described == nullptr && field.kind() == JsonKind::kString);
  return is_text && values::loses_text(field, value_.kind) ? std::max(fit, values::Fit::kRounded) : fit;
}

void RowEncoder::check(std::string_view name, JsonValue value) {
  if (table_->check_loss(name, value) == Loss::kNull) defaulted_ = name;
}

void RowEncoder::add_original(const std::string& name, JsonValue field, values::Fit fit, JsonWriter& json) {
  const std::string original = values::original_column(name);
  const bool has_column = table_->columns.contains(original);
  if (fit != values::Fit::kExact) {
    misfits_.emplace_back(name, fit);
    if (!has_column) needs_.push_back({.name = original, .type = {.kind = TypeKind::kString}});
  }
  // The source's own original is closer to the truth.
  if (!has_column || !lacks_value(row_[original])) return;
  if (fit == values::Fit::kExact) {
    json.key(original).null();
    return;
  }
  std::string text = field.exists() ? "" : "null";
  if (field.exists()) values::append_original(field, text);
  json.key(original).string(text);
}

void RowEncoder::add_native(const std::string& name, const Column& column, JsonValue field, JsonWriter& json) {
  const values::Fit fit = decode(name, column, field);
  const bool needs_null = value_.is_null() && !is_nullable(column.type);
  if ((fit > values::Fit::kRespelled || needs_null) && column.comment.starts_with(kKeyComment))
    throw values::key_misfit(table_->shown, name);
  if (needs_null) needs_.push_back({.name = name});
  const std::size_t start = json.key(name).next_value().size();
  values::append_json(value_, values::JsonStyle::kEvent, object_);
  if (!column.has_usual_type) check(name, document_.parse(std::string_view(object_).substr(start)));
  // The originals of a nested column can have a default.
  if (fit != values::Fit::kExact || is_nested(column.stored)) add_original(name, field, fit, json);
}

// Converts PostgreSQL's text. The server rejects any that does not fit.
bool RowEncoder::add_owners_array(const std::string& name, const Column& column, JsonValue field, JsonWriter& json) {
  if (!settings_.native_types || column.stored.kind != TypeKind::kList || field.kind() != JsonKind::kString) return false;
  if (decode(name, column, field) != values::Fit::kExact) return false;
  const std::size_t start = json.key(name).next_value().size();
  values::append_json(value_, values::JsonStyle::kEvent, object_);
  check(name, document_.parse(std::string_view(object_).substr(start)));
  return true;
}

// For a column that the sink has typed.
bool RowEncoder::needs_decoding(const std::string& name, const Column& column, JsonValue field) const {
  const TypeKind kind = column.stored.kind;
  if (field.is_null() || is_nested(column.stored) || kind == TypeKind::kBinary || declared_type(schema_, name) != nullptr) return true;
  if (settings_.field_inference().finds_times) return kind != TypeKind::kString;
  return kind == TypeKind::kDouble ? may_exceed_double(field) : kind == TypeKind::kDecimal && field.kind() == JsonKind::kNumber;
}

void RowEncoder::add_field(JsonValue field, JsonWriter& json) {
  const auto found = table_->columns.find(field.key());
  const bool has_column = found != table_->columns.end();
  if (field.is_null() && (field.key().starts_with(values::kOriginalPrefix) || (!has_column && settings_.field_inference().skips_nulls)))
    return;
  if (has_column) {
    const auto& [name, column] = *found;
    if (is_sinks_comment(column.comment) && column.stored.kind != TypeKind::kOther) {
      if (needs_decoding(name, column, field)) return add_native(name, column, field, json);
    } else if (add_owners_array(name, column, field, json)) {
      return;
    }
  }
  check(field.key(), field);
  json.key(field.key()).value(field);
}

bool RowEncoder::needs_conversion(const SourceRow& row) const {
  if (row.is_renamed) return true;
  if (table_->is_native ? row.schema != nullptr || settings_.field_inference().finds_times
                        : row.schema != nullptr && settings_.native_types)
    return true;
  for (const JsonValue field : row.fields) {
    if (table_->is_native ? may_exceed_double(field) : field.is_null() && settings_.field_inference().skips_nulls) return true;
  }
  const auto is_special = [](const auto& entry) { return always_needs_decoding(entry.second) || is_sinks_decimal(entry.second); };
  return table_->is_native && std::ranges::any_of(table_->columns, is_special);
}

std::vector<mirror::PlanColumn> RowEncoder::encode(const Table& table, const SourceRow& row) {
  table_ = &table;
  schema_ = row.schema;
  row_ = row.fields;
  object_.clear();
  defaulted_ = {};
  needs_.clear();
  misfits_.clear();
  has_converted_ = needs_conversion(row);
  if (!has_converted_) {
    for (const JsonValue field : row_) check(field.key(), field);
    return {};
  }
  JsonWriter json(object_, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (const JsonValue field : row_) add_field(field, json);
  for (const auto& [name, column] : table.columns) {
    if (always_needs_decoding(column) && !row_[name].exists()) add_native(name, column, {}, json);
  }
  json.end_object();
  if (!needs_.empty()) return needs_;
  for (const auto& [name, fit] : misfits_) report_.add(table.shown, source_name(name), fit);
  return {};
}

}  // namespace sluice::clickhouse_sink
