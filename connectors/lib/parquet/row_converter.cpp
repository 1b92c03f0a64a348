// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/row_converter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <utility>

#include <sluice/blocks/typed.hpp>
#include <sluice/change_event.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/array_text.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/decoder.hpp>
#include <sluice/values/inference.hpp>
#include <sluice/values/scalars.hpp>
#include <sluice/values/times.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/parquet/typed_cells.hpp"
#include "connectors/lib/parquet/usual_text.hpp"

namespace sluice::parquet {
namespace {

constexpr std::size_t kFieldNameBytesMax = 1024;
constexpr int kNanosecondDigits = 9;
constexpr const char* kDeclareHint = "declare the column in parquet.columns, for example as \"json\", or change it with a transform";

[[noreturn]] void reject_fields(const std::string& text) {
  throw RecordError("parquet.invalid_fields", text, {.hint = "declare the enclosing object in parquet.columns as \"json\" or a map"});
}

std::optional<std::int32_t> narrow_to_int32(std::optional<std::int64_t> value) {
  if (!value || *value < INT32_MIN || *value > INT32_MAX) return std::nullopt;
  return static_cast<std::int32_t>(*value);
}

std::optional<bool> parse_boolean(std::string_view text) {
  if (text == "true" || text == "t") return true;
  return text == "false" || text == "f" ? std::optional(false) : std::nullopt;
}

bool is_written_as_integer(std::string_view number) {
  return number.find_first_of(".eE") == std::string_view::npos;
}

// The scale nearest to 18 at which 38 digits hold the number.
std::optional<int> fitting_scale(std::string_view number) {
  if (is_written_as_integer(number)) return 0;
  for (int distance = 0; distance <= 20; ++distance) {
    for (const int scale : {std::max(0, 18 - distance), 18 + distance}) {
      if (values::parse_decimal(number, kDecimalDigitsMax, scale)) return scale;
    }
  }
  return std::nullopt;
}

std::optional<values::Int128> parse_stored_decimal(std::string_view text, const Column& column) {
  const auto value = values::parse_decimal(text, column.precision, column.scale);
  return value && column.is_unsigned && (*value < 0 || *value > UINT64_MAX) ? std::nullopt : value;
}

// True if an inferred column does not give the value back as it was written, such as "007" in a column of numbers.
bool is_of_another_kind(const Column& column, JsonKind kind, std::string_view text) {
  if (column.origin != Origin::kInferred || column.type == TypeKind::kString) return false;
  if (!values::is_time_kind(column.type)) return kind != (column.type == TypeKind::kBool ? JsonKind::kBool : JsonKind::kNumber);
  const TypeKind written = values::kind_of_time(text, kNanosecondDigits);
  return written != column.type && written != TypeKind::kDate;
}

// A JSON number without an exponent.
bool is_plain_number(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  if (text.empty() || text.front() == '.' || text.back() == '.' || (text.size() > 1 && text[0] == '0' && text[1] != '.')) return false;
  std::size_t points = 0;
  for (const char c : text) {
    if ((c < '0' || c > '9') && (c != '.' || ++points > 1)) return false;
  }
  return true;
}

JsonValue only_element(JsonValue array) {
  if (array.begin() == array.end()) return {};
  return ++array.begin() == array.end() ? *array.begin() : JsonValue();
}

}  // namespace

SchemaPtr RowConverter::convert(const SchemaPtr& schema, JsonValue object, Row& row, std::string_view json_nulls, InferenceRules rules) {
  if (object.kind() != JsonKind::kObject) {
    throw RecordError("parquet.not_an_object", "a Parquet row must be a JSON object", {.hint = "parse the payload with a transform"});
  }
  rules_ = rules;
  schema_ = schema.get();
  draft_.reset();
  row_ = &row;
  object_ = object;
  json_nulls_ = json_nulls.empty() ? JsonValue() : header_.parse(json_nulls);
  has_json_text_ = false;
  row.cells.clear();
  row.misfits.clear();
  fit_.reset();
  if (!row.decoded.empty()) row.decoded.clear();
  seen_in_.resize(schema->size());
  add(kRoot, object, 0);
  if (!draft_) return schema;
  return std::move(draft_);
}

bool RowConverter::append_cells(const Schema& schema, std::span<const ColumnId> members, std::span<blocks::Cursor> cursors, Row& row) {
  rules_ = {};
  schema_ = &schema;
  draft_.reset();
  row_ = &row;
  object_ = {};
  has_json_text_ = false;
  fit_.reset();
  parsed_cells_ = 0;
  printed_.resize(members.size());
  row.misfits.clear();
  if (!row.decoded.empty()) row.decoded.clear();
  try {
    for (std::size_t i = 0; i < members.size(); ++i) {
      blocks::Cell cell = cursors[i].next();
      if (cell.kind == blocks::CellKind::kNull) continue;
      const bool is_typed = cell.kind == blocks::CellKind::kTyped;
      const Column& target = column(members[i]);
      Cell& added = row.cells.emplace_back();
      added.column = members[i];
      if (is_typed ? convert_typed_cell(cursors[i].encoding(), cell.text, target, added) : convert_usual_text(cell, target, added))
        continue;
      row.cells.pop_back();
      if (is_typed) cell = blocks::text_cell(cursors[i].encoding(), cell.text, printed_[i]);
      if (!add_cell(members[i], cell)) return false;
    }
  } catch (const RecordError&) {
    return false;
  }
  return !draft_ && row.misfits.empty();
}

bool RowConverter::add_cell(ColumnId id, const blocks::Cell& cell) {
  if (cell.kind == blocks::CellKind::kNull) return true;
  const Column& target = column(id);
  const bool is_scalar = target.type < TypeKind::kList && target.type != TypeKind::kJson;
  const std::string_view text = cell.text;
  if (cell.kind == blocks::CellKind::kQuoted) {
    if (is_scalar && target.notation) {
      fit_ = values::Fit::kExact;
      add_nearest(id, JsonKind::kString, text);
      return std::exchange(fit_, std::nullopt) == values::Fit::kExact;
    }
    // The parsers of the other types validate their text.
    if ((target.type == TypeKind::kString || target.type == TypeKind::kList) && !is_utf8(text)) return false;
    if (is_scalar) return add_scalar(id, JsonKind::kString, text);
    if (target.type == TypeKind::kJson && target.origin == Origin::kDatabase) return add_json_text(id, text);
    if (target.type == TypeKind::kList && target.origin != Origin::kInferred) return add_array_items(id, text);
  } else if (is_scalar) {
    if (is_plain_number(text)) return add_scalar(id, JsonKind::kNumber, text);
    if (text == "true" || text == "false") return add_scalar(id, JsonKind::kBool, text);
  }
  return add_parsed_cell(id, cell);
}

// The brackets nest the value as deeply as a change event does, so the parser's limit is no higher than for the record.
bool RowConverter::add_parsed_cell(ColumnId id, const blocks::Cell& cell) {
  item_.clear();
  JsonWriter json(item_, JsonWriter::Text::kUnchecked);
  json.begin_array().begin_array();
  cell.kind == blocks::CellKind::kQuoted ? json.string(cell.text) : json.raw(cell.text);
  json.end_array().end_array();
  if (parsed_cells_ == cell_documents_.size()) cell_documents_.emplace_back();
  const JsonValue value = only_element(only_element(cell_documents_[parsed_cells_++].parse(item_)));
  if (!value.exists()) return false;
  seen_in_.resize(schema_->size());
  add(id, value, 0);
  return true;
}

Schema& RowConverter::draft() {
  if (!draft_) draft_ = std::make_shared<Schema>(*schema_);
  schema_ = draft_.get();
  return *draft_;
}

void RowConverter::reject(ColumnId id, JsonValue value) const {
  static constexpr std::array kKinds{"nothing", "null", "boolean", "number", "string", "array", "object"};
  const std::string type = column(id).is_guess ? "int64" : schema_->describe(id);
  const std::string shown = value.kind() == JsonKind::kNumber ? fmt::format(" {:.50}", value.text()) : "";
  throw RecordError(
      "parquet.type_mismatch",
      fmt::format("the {}{} does not fit the column {:.200}, which has the {}type {:.100}", kKinds[static_cast<std::size_t>(value.kind())],
                  shown, schema_->path(id), column(id).origin == Origin::kInferred ? "inferred " : "", type),
      {.hint = kDeclareHint});
}

Type RowConverter::first_type(ColumnId id, JsonValue value) const {
  if (rules_.known_types != nullptr) {
    if (const auto known = rules_.known_types->find(schema_->path(id)); known != rules_.known_types->end()) return known->second;
  }
  // A key cannot be rounded, so it is a time only if microseconds hold it.
  const bool is_text = is_original(column(id)) || (column(id).is_key && values::kind_of_time(value.text()) == TypeKind::kString);
  Type type = values::infer_type(value, {.finds_times = rules_.infer_types && !is_text,
                                         .fraction = TypeKind::kDouble,
                                         .nested = value.kind() == JsonKind::kArray ? TypeKind::kList : TypeKind::kStruct});
  const bool needs_digits = type.kind == TypeKind::kDecimal || (type.kind == TypeKind::kDouble && !values::parse_double(value.text()));
  const std::optional<int> scale = needs_digits ? fitting_scale(value.text()) : std::nullopt;
  return scale ? Type{.kind = TypeKind::kDecimal, .precision = kDecimalDigitsMax, .scale = *scale} : type;
}

void RowConverter::infer(ColumnId id, JsonValue value, unsigned depth) {
  const Type type = first_type(id, value);
  if (type.kind >= TypeKind::kList && depth >= kDepthMax)
    reject_fields(fmt::format("the field {:.200} is nested more than {} levels deep", schema_->path(id), kDepthMax));
  draft().set_type(id, type.kind, Origin::kInferred);
  draft()[id].precision = type.precision;
  draft()[id].scale = type.scale;
  draft()[id].is_guess = type.is_guess;
}

// Only a row's own fields have originals, so that of a struct or list is its whole JSON.
bool RowConverter::keeps_original(ColumnId id) const {
  const Column& target = column(id);
  if (target.keeps_original) return true;
  if (!rules_.infer_types || target.origin != Origin::kInferred || fit_ || is_original(target)) return false;
  const Column& row = column(target.parent);
  return target.parent == kRoot || (row.parent == kRoot && row.origin == Origin::kDatabase);
}

void RowConverter::add(ColumnId id, JsonValue value, unsigned depth) {
  const JsonKind kind = value.kind();
  if (kind == JsonKind::kNull) return add_null(id);
  if (column(id).type == TypeKind::kUnknown) infer(id, value, depth);
  const TypeKind type = column(id).type;
  if (type == TypeKind::kJson) return add_json(id, value);
  if (type < TypeKind::kList) {
    if (kind < JsonKind::kArray && add_scalar(id, kind, value.text())) return;
    // The event's own list of unchanged columns tells this from a null.
    if (value.text() != cdc::kUnavailableValue || !object_["unchanged"].exists()) add_misfit(id, value);
    return;
  }
  if (type == TypeKind::kList && kind == JsonKind::kString && column(id).origin != Origin::kInferred) return add_array_text(id, value);
  if (type == TypeKind::kStruct && kind == JsonKind::kArray && column(id).origin == Origin::kConnect) return add_pair(id, value, depth + 1);
  if (kind != (type == TypeKind::kList ? JsonKind::kArray : JsonKind::kObject)) return add_misfit(id, value);
  row_->cells.push_back({.column = id});
  if (type == TypeKind::kStruct) return add_members(id, value, depth + 1);
  if (type == TypeKind::kMap) return add_entries(id, value, depth + 1);
  const ColumnId element = column(id).children.front();
  for (const JsonValue item : value) add(element, item, depth + 1);
}

void RowConverter::add_null(ColumnId id) {
  if (column(column(id).parent).type != TypeKind::kStruct) row_->cells.push_back({.column = id, .is_null = true});
}

void RowConverter::add_misfit(ColumnId id, JsonValue value) {
  if (!fit_) reject(id, value);
  if (value.kind() >= JsonKind::kArray && column(id).type == TypeKind::kString) return add_json(id, value);
  add_nearest(id, value.kind(), value.text());
}

void RowConverter::add_nearest(ColumnId id, JsonKind kind, std::string_view text) {
  using enum TypeKind;
  const Column& target = column(id);
  nearest_.reset();
  // add_binary has refused the text on purpose, and a guessed integer must stay exact as a double.
  // An inferred date must stay in the range of a timestamp.
  const bool has_nearest = kind < JsonKind::kArray && target.type != kBinary && !target.is_guess && !target.widens_to_timestamp();
  fit_ = std::max(*fit_, has_nearest ? values::decode_scalar(text, storage_of(target), nearest_) : values::Fit::kReplaced);
  if (is_of_another_kind(target, kind, text)) fit_ = std::max(*fit_, values::Fit::kRounded);
  if (target.is_unsigned && !parse_stored_decimal(nearest_.text, target)) {
    nearest_.reset();
    fit_ = values::Fit::kReplaced;
  }
  if (nearest_.is_null()) {
    add_null(id);
  } else if (target.type == kString) {
    add_bytes(id, text);
  } else if (target.type == kDecimal) {
    add_fixed(id, values::parse_decimal(nearest_.text, target.precision, target.scale));
  } else if (target.type == kFloat) {
    add_fixed(id, std::optional(static_cast<float>(nearest_.real)));
  } else if (target.type == kDouble) {
    add_fixed(id, std::optional(nearest_.real));
  } else {
    add_fixed(id, std::optional(nearest_.integer));  // a narrower column takes the low bytes
  }
}

void RowConverter::add_keeping_original(ColumnId id, JsonValue value, unsigned depth) {
  fit_ = values::Fit::kExact;
  add(id, value, depth);
  if (fit_ != values::Fit::kExact) row_->misfits.push_back({id, *fit_});
  fit_.reset();
}

void RowConverter::add_original(ColumnId id, JsonValue object) {
  const std::string name = values::original_column(column(id).name);
  if (const JsonValue sent = object[name]; sent.exists() && !sent.is_null()) return;
  const JsonValue value = object[column(id).name];
  const ColumnId parent = column(id).parent;
  const auto found = column(parent).members.find(name);
  const ColumnId original = found != column(parent).members.end() ? found->second : draft().member(parent, name);
  seen_in_.resize(schema_->size());
  if (column(original).type == TypeKind::kUnknown) draft().set_type(original, TypeKind::kString, Origin::kDeclared);
  if (column(original).type != TypeKind::kString) reject(id, value);
  values::append_original(value, row_->decoded.emplace_back());
  add_bytes(original, row_->decoded.back());
}

ColumnId RowConverter::find_member(ColumnId parent, std::size_t position, std::string_view name) {
  const Column& object = column(parent);
  if (position < object.children.size() && column(object.children[position]).name == name) return object.children[position];
  if (const auto found = object.members.find(name); found != object.members.end()) return found->second;
  if (schema_->size() > max_columns_) {
    reject_fields(fmt::format("the field {:.200} would exceed parquet.max_columns ({})", name, max_columns_));
  }
  if (name.size() > kFieldNameBytesMax || name.find('\0') != std::string_view::npos) {
    reject_fields("a field name has a NUL character or more than 1024 bytes");
  }
  const ColumnId id = draft().member(parent, name);
  seen_in_.resize(schema_->size());
  return id;
}

void RowConverter::add_member(ColumnId id, JsonValue value, unsigned depth) {
  if (column(id).parent == kRoot && json_nulls_.exists()) {
    has_json_text_ = false;
    for (const JsonValue name : json_nulls_) has_json_text_ = has_json_text_ || name.text() == value.key();
    if (has_json_text_ && value.is_null() && column(id).type == TypeKind::kJson) {
      add_bytes(id, "null");
      return;
    }
  }
  keeps_original(id) ? add_keeping_original(id, value, depth) : add(id, value, depth);
}

void RowConverter::add_members(ColumnId id, JsonValue object, unsigned depth) {
  const std::uint64_t serial = ++objects_;
  std::size_t position = 0;
  for (const JsonValue value : object) {
    const ColumnId member = find_member(id, position++, value.key());
    if (std::exchange(seen_in_[member], serial) == serial)
      reject_fields(fmt::format("the field {:.200} occurs twice", schema_->path(member)));
    add_member(member, value, depth);
  }
  for (const Misfit& misfit : row_->misfits) {
    if (column(misfit.column).parent == id) add_original(misfit.column, object);
  }
  if (id == kRoot && schema_->absent_list() != kRoot) add_absent_names(serial);
}

void RowConverter::add_absent_names(std::uint64_t serial) {
  const ColumnId list = schema_->absent_list();
  if (seen_in_[list] == serial) reject_fields(fmt::format("the field name {} is reserved", column(list).name));
  bool is_first = true;
  for (const ColumnId member : column(kRoot).children) {
    if (member == list) break;
    if (seen_in_[member] == serial) continue;
    if (std::exchange(is_first, false)) row_->cells.push_back({.column = list});
    add_bytes(column(list).children.front(), row_->decoded.emplace_back(column(member).name));
  }
}

void RowConverter::add_entries(ColumnId id, JsonValue object, unsigned depth) {
  std::set<std::string_view> keys;
  for (const JsonValue value : object) {
    if (!keys.insert(value.key()).second) reject_fields(fmt::format("the map {:.200} has a key twice", schema_->path(id)));
    add_bytes(column(id).children.front(), value.key());
    add(column(id).children.back(), value, depth);
  }
}

void RowConverter::add_pair(ColumnId id, JsonValue pair, unsigned depth) {
  row_->cells.push_back({.column = id});
  std::size_t position = 0;
  for (const JsonValue half : pair) {
    if (position == column(id).children.size()) reject(id, pair);
    add(column(id).children[position++], half, depth);
  }
}

void RowConverter::add_array_text(ColumnId id, JsonValue value) {
  if (value.text() == cdc::kUnavailableValue && object_["unchanged"].exists()) return;
  if (!add_array_items(id, value.text())) add_misfit(id, value);
}

bool RowConverter::add_array_items(ColumnId id, std::string_view text) {
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(text);
  if (scanner.next() != Token::kOpen || (scanner.has_bounds() && !fit_)) return false;
  const std::size_t start = row_->cells.size();
  row_->cells.push_back({.column = id});
  const ColumnId element = column(id).children.front();
  Token token = scanner.next();
  for (; token == Token::kItem || token == Token::kNull; token = scanner.next()) {
    if (token == Token::kNull) {
      add_null(element);
      continue;
    }
    std::string_view item = scanner.item(item_);
    if (item.data() == item_.data()) item = row_->decoded.emplace_back(item);
    if (add_scalar(element, JsonKind::kString, item)) continue;
    if (!fit_ || column(element).type == TypeKind::kUnknown) break;
    add_nearest(element, JsonKind::kString, item);
  }
  if (token != Token::kClose || scanner.next() != Token::kEnd) {
    row_->cells.resize(start);
    return false;
  }
  if (scanner.has_bounds()) fit_ = std::max(*fit_, values::Fit::kRounded);
  return true;
}

template <typename T>
bool RowConverter::add_fixed(ColumnId id, const std::optional<T>& value) {
  if (!value) return false;
  Cell& cell = row_->cells.emplace_back();
  cell.column = id;
  std::memcpy(cell.fixed.data(), &*value, sizeof(T));
  return true;
}

bool RowConverter::add_bytes(ColumnId id, std::string_view bytes) {
  Cell& cell = row_->cells.emplace_back();
  cell.column = id;
  cell.bytes = bytes;
  return true;
}

bool RowConverter::add_scalar(ColumnId id, JsonKind kind, std::string_view text) {
  const Column& target = column(id);
  if (target.notation) return false;  // add_nearest reads it
  if (target.origin == Origin::kInferred) {
    // JSON has no other way to write a non-finite number.
    const bool non_finite = target.type == TypeKind::kDouble && (text == "NaN" || text.ends_with("Infinity"));
    const bool is_numeric = target.type >= TypeKind::kInt32 && target.type <= TypeKind::kDecimal;
    const JsonKind other = target.type == TypeKind::kBool ? JsonKind::kBool : JsonKind::kString;
    if (kind != (is_numeric && !non_finite ? JsonKind::kNumber : other)) return false;
    if (values::is_time_kind(target.type)) return add_inferred_time(id, text);
  }
  switch (target.type) {
    case TypeKind::kBool:
      return add_fixed(id, parse_boolean(text));
    case TypeKind::kInt32:
      return add_fixed(id, narrow_to_int32(values::parse_integer(text)));
    case TypeKind::kInt64:
      return target.is_guess ? add_inferred_integer(id, text) : add_fixed(id, values::parse_integer(text));
    case TypeKind::kFloat:
      return add_fixed(id, values::parse_float(text));
    case TypeKind::kDouble:
      return add_fixed(id, values::parse_double(text));
    case TypeKind::kDecimal:
      return add_fixed(id, parse_stored_decimal(text, target));
    case TypeKind::kString:
      return add_bytes(id, text);
    case TypeKind::kBinary:
      return kind == JsonKind::kString && add_binary(id, text);
    case TypeKind::kJson:
      return add_json_text(id, text);
    default:
      return add_time(id, kind, text);
  }
}

bool RowConverter::add_inferred_integer(ColumnId id, std::string_view text) {
  if (const auto integer = values::parse_integer(text)) {
    if (*integer > kExactInDouble || *integer < -kExactInDouble) draft().settle(id, TypeKind::kInt64);
    return add_fixed(id, integer);
  }
  const auto real = is_written_as_integer(text) ? std::nullopt : values::parse_double(text);
  // An integer beyond 64 bits is then rounded, and keeps its original.
  if (real || (fit_ && values::split_number(text))) draft().settle(id, TypeKind::kDouble);
  return add_fixed(id, real);
}

bool RowConverter::add_inferred_time(ColumnId id, std::string_view text) {
  const TypeKind written = values::kind_of_time(text, kNanosecondDigits);
  if (column(id).widens_to_timestamp() && is_timestamp(written)) draft().settle(id, written);
  return written == column(id).type && add_time(id, JsonKind::kString, text);
}

bool RowConverter::add_time(ColumnId id, JsonKind kind, std::string_view text) {
  const Column& target = column(id);
  if (target.origin == Origin::kConnect && (target.type == TypeKind::kDate || target.type == TypeKind::kTime))
    return add_fixed(id, narrow_to_int32(values::parse_integer(text)));
  if (target.type == TypeKind::kDate) return add_fixed(id, values::parse_date(text));
  if (target.type == TypeKind::kTime) {
    const auto count = values::parse_time(text, target.scale);
    return target.scale == 3 ? add_fixed(id, narrow_to_int32(count)) : add_fixed(id, count);
  }
  if (target.type != TypeKind::kTimestamp && target.type != TypeKind::kTimestampTz) return false;
  if (kind == JsonKind::kNumber) return target.has_unit && add_fixed(id, values::parse_integer(text));
  // Kafka Connect's Timestamp has no zone, but is decoded with one.
  if (target.type == TypeKind::kTimestamp && target.origin == Origin::kDatabase && text.ends_with('Z')) text.remove_suffix(1);
  return add_fixed(id, values::parse_timestamp(text, target.scale, target.type == TypeKind::kTimestampTz));
}

bool RowConverter::add_binary(ColumnId id, std::string_view text) {
  if (text == cdc::kUnavailableValue) return add_bytes(id, text);
  // Any other text for a database's column comes from a transform, and need not be base64.
  if (column(id).origin == Origin::kDatabase && !text.starts_with("\\x")) return false;
  std::string& bytes = row_->decoded.emplace_back();
  return (text.starts_with("\\x") ? values::decode_hex(text.substr(2), bytes) : values::decode_base64(text, bytes)) && add_bytes(id, bytes);
}

void RowConverter::add_json(ColumnId id, JsonValue value) {
  if (value.kind() == JsonKind::kString && (column(id).origin == Origin::kDatabase || has_json_text_)) {
    if (!add_json_text(id, value.text())) add_misfit(id, value);
    return;
  }
  value.append_json(row_->decoded.emplace_back());
  add_bytes(id, row_->decoded.back());
}

// A database gives a JSON column as its text. One invalid value would make readers reject the whole file.
bool RowConverter::add_json_text(ColumnId id, std::string_view text) {
  if (text == cdc::kUnavailableValue) {
    append_json_string(text, row_->decoded.emplace_back());
    text = row_->decoded.back();
  }
  try {
    (void)embedded_.parse(text);
  } catch (const RecordError&) {
    if (!fit_) throw;
    return false;
  }
  return add_bytes(id, text);
}

}  // namespace sluice::parquet
