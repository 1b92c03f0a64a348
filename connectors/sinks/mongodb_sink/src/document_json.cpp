// SPDX-License-Identifier: Apache-2.0
#include "document_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <memory>

#include <sluice/json_writer.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/times.hpp>

#include "id_form.hpp"
#include "native_types.hpp"

namespace sluice::mongodb_sink {
namespace {

using BsonText = std::unique_ptr<char, void (*)(void*)>;

std::string_view string_at(const bson_iter_t& value) {
  std::uint32_t size = 0;
  const char* const data = bson_iter_utf8(&value, &size);
  return {data, size};
}

// Spelled as a change event would for a column of that type.
std::string date_json(std::int64_t unix_ms, TypeKind type) {
  constexpr std::int64_t kYear0 = -62'167'219'200'000;
  constexpr std::int64_t kYear10000 = 253'402'300'800'000;
  if (unix_ms < kYear0 || unix_ms >= kYear10000) return std::to_string(unix_ms);
  constexpr std::int64_t kDay = values::kDaySeconds * 1000;
  std::string json = "\"";
  if (type == TypeKind::kDate && unix_ms % kDay == 0) {
    values::append_date(unix_ms / kDay, json);
  } else {
    values::append_timestamp(unix_ms, 3, /*zoned=*/type != TypeKind::kTimestamp, json);
  }
  return json + '"';
}

void append_double(double value, std::string& out) {
  const std::string text = fmt::format("{}", value);
  if (std::isnan(value)) return append_json_string("NaN", out);
  if (std::isinf(value)) return append_json_string(value < 0 ? "-Infinity" : "Infinity", out);
  out += text;
  if (text.find_first_of(".e") == std::string::npos) out += ".0";
}

void append_decimal(const bson_iter_t& value, TypeKind type, std::string& out) {
  bson_decimal128_t decimal{};
  bson_iter_decimal128(&value, &decimal);
  std::array<char, BSON_DECIMAL128_STRING> buffer{};
  bson_decimal128_to_string(&decimal, buffer.data());
  const std::string_view text(buffer.data());
  const auto number = values::split_number(text);
  if (!number) return append_json_string(text, out);
  // A database writes these without an exponent.
  if (type == TypeKind::kDecimal || type == TypeKind::kJson)
    return values::append_rounded(*number, std::max<std::int64_t>(number->written_scale, 0), out);
  out += text;
}

void append_binary(const bson_iter_t& value, TypeKind type, std::string& out) {
  constexpr std::uint32_t kUuidBytes = 16;
  std::uint32_t size = 0;
  const std::uint8_t* data = nullptr;
  bson_iter_binary(&value, nullptr, &size, &data);
  std::string digits;
  values::append_hex({reinterpret_cast<const char*>(data), size}, digits);
  if (type != TypeKind::kUuid || size != kUuidBytes) return append_json_string("\\x" + digits, out);
  for (const std::size_t hyphen : {8U, 13U, 18U, 23U}) digits.insert(hyphen, 1, '-');
  append_json_string(digits, out);
}

// The sink never stores these types.
void append_foreign_value(const bson_iter_t& value, std::string& out) {
  const Document wrapper;
  bson_append_iter(wrapper.get(), "value", -1, &value);
  const BsonText json(bson_as_canonical_extended_json(wrapper.get(), nullptr), bson_free);
  out += json ? json.get() : "null";
}

void append_bson_value(const bson_iter_t& value, const DatePaths& dates, TypeKind type, std::string& out);

void append_members(const bson_iter_t& parent, const DatePaths& dates, TypeKind type, std::string& out) {
  const bool is_array = bson_iter_type(&parent) == BSON_TYPE_ARRAY;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  is_array ? json.begin_array() : json.begin_object();
  bson_iter_t member;
  for (bson_iter_recurse(&parent, &member); bson_iter_next(&member);) {
    if (!is_array) json.key(bson_iter_key(&member));
    append_bson_value(member, is_array ? dates : dates.below(bson_iter_key(&member)), type, json.next_value());
  }
  is_array ? json.end_array() : json.end_object();
}

void append_bson_value(const bson_iter_t& value, const DatePaths& dates, TypeKind type, std::string& out) {
  switch (bson_iter_type(&value)) {
    case BSON_TYPE_UTF8:
      return append_json_string(string_at(value), out);
    case BSON_TYPE_DOUBLE:
      return append_double(bson_iter_double(&value), out);
    case BSON_TYPE_DECIMAL128:
      return append_decimal(value, type, out);
    case BSON_TYPE_DOCUMENT:
    case BSON_TYPE_ARRAY:
      return append_members(value, dates, type == TypeKind::kJson ? type : TypeKind::kUnknown, out);
    case BSON_TYPE_INT32:
    case BSON_TYPE_INT64:
      out += std::to_string(bson_iter_as_int64(&value));
      return;
    case BSON_TYPE_BOOL:
      out += bson_iter_bool(&value) ? "true" : "false";
      return;
    case BSON_TYPE_NULL:
      out += "null";
      return;
    case BSON_TYPE_DATE_TIME: {
      const std::string date = date_json(bson_iter_date_time(&value), type);
      JsonWriter json(out);
      dates.is_date() ? json.raw(date) : json.begin_object().key("$date").raw(date).end_object();
      return;
    }
    default:
      return append_foreign_value(value, out);
  }
}

// The inverse of add_native.
void append_native_value(const bson_iter_t& value, const values::Storage& storage, std::string& out) {
  const bson_type_t stored = bson_iter_type(&value);
  if (storage.kind == TypeKind::kList && stored == BSON_TYPE_ARRAY) {
    const values::Storage& element = storage.children.at(0);
    JsonWriter json(out);
    json.begin_array();
    bson_iter_t item;
    for (bson_iter_recurse(&value, &item); bson_iter_next(&item);) {
      const bool is_dimension = bson_iter_type(&item) == BSON_TYPE_ARRAY && element.kind != TypeKind::kJson;
      append_native_value(item, is_dimension ? storage : element, json.next_value());
    }
    json.end_array();
  } else if (storage.kind == TypeKind::kJson && stored != BSON_TYPE_NULL) {
    std::string text;
    append_bson_value(value, {}, storage.kind, text);
    append_json_string(text, out);
  } else if (stored == BSON_TYPE_BINARY) {
    append_binary(value, storage.kind, out);
  } else if (stored == BSON_TYPE_DATE_TIME) {
    out += date_json(bson_iter_date_time(&value), storage.kind);
  } else {
    append_bson_value(value, {}, storage.kind, out);
  }
}

}  // namespace

RowReader::RowReader(const mirror::Table& table, const DatePaths& dates) : dates_(dates) {
  for (const TableColumn& column : table.columns) {
    columns_.emplace(column.name,
                     Column{.kind = column.type.kind,
                            .is_key = column.key,
                            .has_native_id = has_native_id(column),
                            .storage = table.native_types ? native_storage(column, dates, /*has_database_text=*/true) : std::nullopt});
  }
}

// Only the spelling in the `_id` finds the document again. Returns false if the field has another value, which is a difference.
bool RowReader::append_from_id(const Document& document, const bson_iter_t& field, const values::Storage& storage, std::string& out) {
  const char* const name = bson_iter_key(&field);
  const std::optional<Document> parts = document.child("_id");
  bson_iter_t part;
  if (!bson_iter_init_find(&part, (parts ? *parts : document).get(), parts ? id_part_name(name).c_str() : "_id")) return false;
  std::string json;
  append_bson_value(part, {}, TypeKind::kUnknown, json);
  static_cast<void>(decoder_.decode(key_.parse(json), storage, /*has_database_text=*/true, value_));
  Document expected;
  add_native(expected, name, value_);
  const Document stored;
  bson_append_iter(stored.get(), nullptr, 0, &field);
  if (!bson_equal(expected.get(), stored.get())) return false;
  out += json;
  return true;
}

std::string RowReader::json(const Document& document) {
  std::string out;
  JsonWriter row(out, JsonWriter::Text::kUnchecked);
  row.begin_object();
  bson_iter_t field;
  for (bson_iter_init(&field, document.get()); bson_iter_next(&field);) {
    const std::string_view name = bson_iter_key(&field);
    const auto found = columns_.find(name);
    const Column* const column = found == columns_.end() ? nullptr : &found->second;
    if (name == "_id" && column == nullptr) continue;
    std::string& value = row.key(name).next_value();
    if (name == "_id" && column->has_native_id) {
      append_native_value(field, {.kind = column->kind}, value);
    } else if (column == nullptr || !column->storage) {
      append_bson_value(field, dates_.below(name), column == nullptr ? TypeKind::kUnknown : column->kind, value);
    } else if (!column->is_key || !append_from_id(document, field, *column->storage, value)) {
      append_native_value(field, *column->storage, value);
    }
  }
  row.end_object();
  return out;
}

std::string id_text(const Document& document) {
  Document id;
  id.add_id("_id", document);
  bson_iter_t value;
  if (bson_iter_init_find(&value, id.get(), "_id") && bson_iter_type(&value) == BSON_TYPE_UTF8) {
    if (const std::string_view text = string_at(value); !text.empty() && !text.starts_with('{')) return std::string(text);
  }
  const BsonText json(bson_as_canonical_extended_json(id.get(), nullptr), bson_free);
  if (!json) reject_record("a stored document has an invalid _id");
  return json.get();
}

Document id_from_text(std::string_view text) {
  if (!text.starts_with('{')) return single("_id", text);
  bson_t* const id = bson_new_from_json(reinterpret_cast<const std::uint8_t*>(text.data()), std::ssize(text), nullptr);
  if (id == nullptr) reject_record("the document id is not Extended JSON");
  return Document(id);
}

}  // namespace sluice::mongodb_sink
