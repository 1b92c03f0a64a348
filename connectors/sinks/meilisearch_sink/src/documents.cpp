// SPDX-License-Identifier: Apache-2.0
#include "documents.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <vector>

#include <sluice/delivery/documents.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/values/numbers.hpp>

#include "settings.hpp"

namespace sluice::meilisearch_sink {
namespace {

constexpr std::size_t kPlainIdMax = 200;
constexpr int kExactDigits = 15;
constexpr int kExactPowerOfTen = 22;
constexpr double kNumberTolerance = 1e-15;  // Meilisearch's parser can change the last bits of a fraction

// Hashes the texts of the values, ordered by their names.
std::string hashed_id(const std::map<std::string_view, std::string_view>& values) {
  std::string text;
  JsonWriter json(text);
  std::vector<std::string> names;
  json.begin_object();
  for (const auto& [name, value] : values) json.key(names.emplace_back(name)).string(value);
  json.end_object();
  JsonDocument document;
  return '_' + row_uuid("", document.parse(text), names);
}

bool is_container(JsonValue value) {
  return value.kind() == JsonKind::kArray || value.kind() == JsonKind::kObject;
}

double number_of(std::string_view text) {
  double number = NAN;
  return std::from_chars(text.begin(), text.end(), number).ptr == text.end() ? number : NAN;
}

bool is_same_scalar(JsonValue stored, JsonValue wanted) {
  if (stored.text() == wanted.text()) return true;
  if (stored.kind() != JsonKind::kNumber && wanted.kind() != JsonKind::kNumber) return false;
  if (stored.as_int64() && wanted.as_int64()) return stored.as_int64() == wanted.as_int64();
  const double number = number_of(wanted.text());
  return std::abs(number_of(stored.text()) - number) <= std::abs(number) * kNumberTolerance;
}

bool is_same_value(JsonValue stored, JsonValue wanted) {
  const auto is_absent = [](JsonValue value) { return !value.exists() || value.is_null(); };
  if (is_absent(stored) || is_absent(wanted)) return is_absent(stored) && is_absent(wanted);
  if (!is_container(stored) && !is_container(wanted)) return is_same_scalar(stored, wanted);
  if (stored.kind() != wanted.kind()) return false;
  auto next = stored.begin();
  for (const JsonValue member : wanted) {
    if (next == stored.end()) return false;
    const JsonValue other = wanted.kind() == JsonKind::kObject ? stored[member.key()] : *next;
    if (!other.exists() || !is_same_value(other, member)) return false;
    ++next;
  }
  return next == stored.end();
}

// Meilisearch parses a fraction as an integer times a power of ten, which is exact only if a double holds both.
bool has_inexact_number(JsonValue value) {
  for (const JsonValue member : is_container(value) ? value : JsonValue()) {
    if (has_inexact_number(member)) return true;
  }
  if (value.kind() != JsonKind::kNumber || value.as_int64()) return false;
  const auto number = values::split_number(value.text());
  if (!number || number->count == 0) return false;
  const std::int64_t whole = number->whole_digits();
  return whole + std::max<std::int64_t>(number->written_scale, 0) > kExactDigits || kExactDigits - whole > kExactPowerOfTen;
}

std::string json_of(JsonValue value) {
  std::string text;
  value.append_json(text);
  return text;
}

}  // namespace

std::string document_value(JsonValue member, const TableSchema* table) {
  std::string name;
  std::string text;
  append_json_string(member.key(), name);
  append_document_member(member, table, text);
  return text.erase(0, name.size() + 1);
}

std::string own_id(std::string_view text) {
  const bool is_plain = !text.empty() && text.size() <= kPlainIdMax && !text.starts_with('_') && text == index_characters(text);
  return is_plain ? std::string(text) : hashed_id({{"id", text}});
}

std::string own_id(std::span<const mirror::Field> key) {
  if (key.size() == 1) return own_id(key[0].value.text());
  std::map<std::string_view, std::string_view> values;
  for (const mirror::Field& field : key) values.emplace(field.name, field.value.text());
  return hashed_id(values);
}

bool have_same_form(const Type& one, const Type& other) {
  const auto is_converted = [](TypeKind kind) { return kind == TypeKind::kDecimal || kind == TypeKind::kJson || kind == TypeKind::kList; };
  if (one.kind != other.kind) return !is_converted(one.kind) && !is_converted(other.kind);
  return one.kind != TypeKind::kList || have_same_form(one.children.at(0), other.children.at(0));
}

// A key keeps its text, because the ID follows from it. So does a JSON scalar, which row_of could not tell from text or from NULL.
std::string RowForm::value_of(JsonValue member) const {
  const TableColumn* column = table_.find(member.key());
  if (column == nullptr || column->key) return json_of(member);
  std::string value = document_value(member, &table_);
  if (column->type.kind == TypeKind::kJson && !value.starts_with('{') && !value.starts_with('[')) return json_of(member);
  // Trailing zeros would make the number inexact.
  const auto number = column->type.kind == TypeKind::kDecimal ? values::split_number(value) : std::nullopt;
  if (number && !number->written_exponent) {
    std::string trimmed;
    values::append_rounded(*number, std::max<std::int64_t>(number->scale(), 0), trimmed);
    return trimmed;
  }
  return value;
}

Document RowForm::document_of(std::span<const mirror::Field> fields) {
  std::string row;
  mirror::append_json_object(fields, row);
  Document document;
  for (const JsonValue member : parsed_.parse(row)) {
    const std::string& value = document.insert_or_assign(std::string(member.key()), value_of(member)).first->second;
    const TableColumn* column = value.starts_with('"') || is_container(member) ? nullptr : table_.find(member.key());
    if (column == nullptr || column->key || !has_inexact_number(converted_.parse(value))) continue;
    if (const std::string original = values::original_column(member.key()); table_.find(original) == nullptr)
      JsonWriter(document[original]).string(member.text());
  }
  if (document.contains(kOwnKey))
    throw RecordError("meilisearch.rejected", std::string("the column name ") + kOwnKey + " is reserved",
                      {.hint = "Rename or exclude it."});
  return document;
}

bool RowForm::is_original(std::string_view field) const {
  return field.starts_with(values::kOriginalPrefix) && table_.find(field) == nullptr;
}

std::string RowForm::row_of(JsonValue document) const {
  std::string row;
  JsonWriter json(row);
  json.begin_object();
  for (const JsonValue member : document) {
    if (member.key() == kOwnKey || is_original(member.key())) continue;
    const bool may_be_inexact = is_container(member) || (member.kind() == JsonKind::kNumber && !member.as_int64());
    const JsonValue original = may_be_inexact ? document[values::original_column(member.key())] : JsonValue();
    const TableColumn* column = is_container(member) ? table_.find(member.key()) : nullptr;
    json.key(member.key());
    if (original.kind() == JsonKind::kString && is_original(original.key())) {
      json.value(original);
    } else if (column != nullptr && column->type.kind == TypeKind::kJson) {
      json.string(json_of(member));
    } else {
      json.value(member);
    }
  }
  json.end_object();
  return row;
}

Document stored_document(JsonValue document) {
  Document fields;
  for (const JsonValue member : document) fields.emplace(member.key(), json_of(member));
  return fields;
}

std::string to_json(const Document& document) {
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  for (const auto& [name, value] : document) json.key(name).raw(value);
  json.end_object();
  return text;
}

bool has_values(JsonValue document, JsonValue wanted) {
  for (const JsonValue member : wanted) {
    if (!is_same_value(document[member.key()], member)) return false;
  }
  return true;
}

}  // namespace sluice::meilisearch_sink
