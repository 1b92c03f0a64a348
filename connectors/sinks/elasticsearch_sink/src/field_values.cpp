// SPDX-License-Identifier: Apache-2.0
#include "field_values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>
#include <map>
#include <vector>

#include <sluice/compare/value_form.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/scalars.hpp>

namespace sluice::elasticsearch_sink {
namespace {

using values::Fit;

constexpr std::string_view kWrappedMember = "_sluice_value";
// A flat field indexes a member's path and value as one term of at most 32,766 bytes, which also has the field's name.
constexpr std::size_t kFlatTermBytes = 32'000;
// With a wrapper, this stays within Elasticsearch's depth_limit of 20.
constexpr std::int64_t kJsonDepth = 18;

void set_shortest_decimal(double real, values::Value& value) {
  const std::string shortest = fmt::format("{}", real);
  const values::Number number = values::split_number(shortest).value_or(values::Number());
  value.reset(TypeKind::kDecimal);
  values::append_rounded(number, std::max<std::int64_t>(number.scale(), 0), value.text);
}

// The index has only the double, and a partial update also passes every number of the _source through one.
Fit round_to_double(values::Value& value) {
  constexpr std::size_t kAlwaysExactSize = 15;
  constexpr std::size_t kNumberSizeMax = 400;  // the server's parser has a limit
  if (value.text.size() <= kAlwaysExactSize) return Fit::kExact;
  std::string text = std::move(value.text);
  if (values::decode_scalar(text, {.kind = TypeKind::kDouble}, value) == Fit::kReplaced) return Fit::kReplaced;
  set_shortest_decimal(value.real, value);
  const auto number = [](const std::string& digits) { return values::split_number(digits).value_or(values::Number()); };
  if (!number(text).has_same_magnitude(number(value.text))) return Fit::kRounded;
  if (text.size() <= kNumberSizeMax) value.text = std::move(text);
  return Fit::kExact;
}

Fit limit_to_unsigned(values::Value& value) {
  std::uint64_t integer = 0;
  if (std::from_chars(value.text.data(), value.text.data() + value.text.size(), integer).ec == std::errc()) return Fit::kExact;
  value.reset();
  return Fit::kReplaced;
}

// Keeps the last member of each name, as PostgreSQL's operators do, and only names that the server can index.
Fit drop_invalid_members(values::Value& object, std::size_t free_bytes) {
  std::map<std::string_view, const values::Value*> valid;
  Fit fit = Fit::kRounded;
  for (const values::Value& member : object.items()) {
    if (member.name.size() < free_bytes && member.name.find('\0') == std::string::npos) {
      valid[member.name] = &member;
    } else {
      fit = Fit::kReplaced;
    }
  }
  if (valid.size() == object.items().size()) return Fit::kExact;
  values::Value kept;
  kept.reset(TypeKind::kMap);
  kept.name = object.name;
  for (const auto& [name, member] : valid) kept.add_item() = *member;
  object = std::move(kept);
  return fit;
}

Fit fit_json_part(values::Value& value, std::size_t free_bytes) {
  Fit fit = value.kind == TypeKind::kDecimal ? round_to_double(value) : Fit::kExact;
  // A flat field indexes a number's text, so 0.0001 must not become 1e-04.
  if (value.kind == TypeKind::kDouble) set_shortest_decimal(value.real, value);
  if (value.kind == TypeKind::kMap) fit = drop_invalid_members(value, free_bytes);
  for (values::Value& item : value.items())
    fit = std::max(fit, fit_json_part(item, free_bytes - (value.kind == TypeKind::kMap ? item.name.size() + 1 : 0)));
  if (value.text.size() <= free_bytes) return fit;
  value.reset();
  return Fit::kReplaced;
}

Fit fit_any_json(values::Value& value) {
  return fit_json_part(value, SIZE_MAX);
}

template <std::size_t kFreeBytes>
Fit fit_json_object(values::Value& value) {
  const Fit fit = fit_json_part(value, kFreeBytes);
  if (value.is_null() || (value.kind == TypeKind::kMap && std::ranges::count(value.items(), kWrappedMember, &values::Value::name) == 0))
    return fit;
  values::Value inner;
  std::swap(inner, value);
  value.name = std::exchange(inner.name, kWrappedMember);
  value.reset(TypeKind::kMap);
  value.add_item() = std::move(inner);
  return fit;
}

std::string canonical_text(compare::Form form, std::string_view text) {
  std::string out;
  compare::append_canonical(form, text, out);
  return out;
}

}  // namespace

values::Storage decimal_storage() {
  return {.kind = TypeKind::kDecimal, .has_non_finite = false, .adjust = round_to_double};
}

values::Storage unsigned_storage() {
  return {.kind = TypeKind::kDecimal, .precision = std::numeric_limits<std::uint64_t>::digits10 + 1, .adjust = limit_to_unsigned};
}

values::Storage json_storage(JsonField field) {
  Fit (*const fit_object)(values::Value&) = field == JsonField::kFlat ? &fit_json_object<kFlatTermBytes> : &fit_json_object<SIZE_MAX>;
  return {.kind = TypeKind::kJson,
          .max = field == JsonField::kOther ? INT64_MAX : kJsonDepth,
          .children = {values::Storage{.kind = TypeKind::kDecimal}},
          .adjust = field == JsonField::kOther ? fit_any_json : fit_object};
}

void append_typed_document(std::span<const mirror::Field> fields, bool is_partial, std::string& out) {
  JsonWriter json(out);
  std::string typed;
  json.begin_object();
  for (const mirror::Field& field : fields) {
    if (!is_partial && field.value.is_null() && field.name.starts_with(values::kOriginalPrefix)) continue;
    if (field.typed != nullptr) values::append_json(*field.typed, values::JsonStyle::kNative, typed.erase());
    field.typed != nullptr ? json.key(field.name).raw(typed) : json.key(field.name).value(field.value);
  }
  json.end_object();
}

bool is_same_value(JsonValue stored, const values::Value& value) {
  if (value.kind == TypeKind::kString) return stored.kind() == JsonKind::kString && stored.text() == value.text;
  if (value.kind == TypeKind::kInt64) return stored.as_int64() == value.integer;
  std::string found;
  std::string wanted;
  stored.append_json(found);
  values::append_json(value, values::JsonStyle::kNative, wanted);
  // Two unsigned integers can have the same double.
  const bool are_integers = (found + wanted).find_first_not_of("0123456789") == std::string::npos;
  if (found == wanted || are_integers || stored.kind() == JsonKind::kString) return found == wanted;
  const compare::Form form = stored.kind() == JsonKind::kNumber ? compare::Form::kDouble : compare::Form::kJson;
  return canonical_text(form, found) == canonical_text(form, wanted);
}

void EventForm::write_stored(JsonValue stored, const values::Storage& storage, JsonWriter& json) {
  std::string text;
  if (storage.kind == TypeKind::kList && stored.kind() == JsonKind::kArray) {
    json.begin_array();
    for (const JsonValue item : stored) write_stored(item, item.kind() == JsonKind::kArray ? storage : storage.children.at(0), json);
    json.end_array();
  } else if (storage.kind == TypeKind::kJson && !stored.is_null()) {
    (storage.adjust != fit_any_json && stored[kWrappedMember].exists() ? stored[kWrappedMember] : stored).append_json(text);
    json.string(text);
  } else if ((storage.kind == TypeKind::kBinary || storage.kind == TypeKind::kDecimal || storage.kind == TypeKind::kDouble) &&
             decoder_.decode(stored, storage, /*has_database_text=*/false, value_) != Fit::kReplaced) {
    values::append_json(value_, values::JsonStyle::kEvent, text);
    json.raw(text);
  } else {
    json.value(stored);
  }
}

std::string EventForm::row(std::string_view source, std::span<const mirror::StoredColumn> columns) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  for (const JsonValue field : document_.parse(source)) {
    json.key(field.key());
    const auto column = std::ranges::find(columns, field.key(), &mirror::StoredColumn::name);
    column == columns.end() ? static_cast<void>(json.value(field)) : write_stored(field, column->storage, json);
  }
  json.end_object();
  return out;
}

void EventForm::append_key_part(JsonValue part, const Type& type, std::string& out) {
  values::Storage storage = values::Storage::of(type);
  storage.nests = true;
  if (type.kind == TypeKind::kUnknown || decoder_.decode(part, storage, /*has_database_text=*/true, value_) != Fit::kExact)
    return part.append_json(out);
  if (value_.kind == TypeKind::kDecimal) value_.text = canonical_text(compare::Form::kNumber, value_.text);
  if (value_.kind == TypeKind::kJson) value_.text = canonical_text(compare::Form::kJson, value_.text);
  values::append_json(value_, value_.kind == TypeKind::kDecimal ? values::JsonStyle::kNative : values::JsonStyle::kEvent, out);
}

JsonValue EventForm::key(std::span<const mirror::Field> fields, std::span<const TableColumn> columns) {
  std::vector<mirror::Field> sorted(fields.begin(), fields.end());
  std::ranges::sort(sorted, {}, &mirror::Field::name);
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  for (const mirror::Field& field : sorted) {
    std::string part;
    const auto column = std::ranges::find(columns, field.name, &TableColumn::name);
    column == columns.end() ? field.value.append_json(part) : append_key_part(field.value, column->type, part);
    json.key(field.name).raw(part);
  }
  json.end_object();
  return document_.parse(out);
}

}  // namespace sluice::elasticsearch_sink
