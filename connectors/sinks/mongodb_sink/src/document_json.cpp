// SPDX-License-Identifier: Apache-2.0
#include "document_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <memory>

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
  const std::chrono::sys_time<std::chrono::milliseconds> time{std::chrono::milliseconds(unix_ms)};
  const auto midnight = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day day(midnight);
  const std::string date =
      fmt::format("{:04}-{:02}-{:02}", static_cast<int>(day.year()), static_cast<unsigned>(day.month()), static_cast<unsigned>(day.day()));
  if (type == TypeKind::kDate && time == midnight) return '"' + date + '"';
  const std::chrono::hh_mm_ss clock(time - midnight);
  return fmt::format(R"("{}T{:02}:{:02}:{:02}.{:03}{}")", date, clock.hours().count(), clock.minutes().count(), clock.seconds().count(),
                     clock.subseconds().count(), type == TypeKind::kTimestamp ? "" : "Z");
}

void append_double(double value, std::string& out) {
  const std::string text = fmt::format("{}", value);
  if (!std::isfinite(value)) return append_json_string(text, out);
  out += text;
  if (text.find_first_of(".e") == std::string::npos) out += ".0";
}

void append_decimal(const bson_iter_t& value, std::string& out) {
  bson_decimal128_t decimal{};
  bson_iter_decimal128(&value, &decimal);
  std::array<char, BSON_DECIMAL128_STRING> buffer{};
  bson_decimal128_to_string(&decimal, buffer.data());
  const std::string_view text(buffer.data());
  if (text.find_first_of("IN") != std::string_view::npos) return append_json_string(text, out);
  out += text;
}

// The sink never stores these types.
void append_foreign_value(const bson_iter_t& value, std::string& out) {
  const Document wrapper;
  bson_append_iter(wrapper.get(), "value", -1, &value);
  const BsonText json(bson_as_canonical_extended_json(wrapper.get(), nullptr), bson_free);
  out += json ? json.get() : "null";
}

void append_bson_value(const bson_iter_t& value, const DatePaths& dates, TypeKind type, std::string& out);

void append_members(const bson_iter_t& parent, const DatePaths& dates, std::string& out) {
  const bool is_array = bson_iter_type(&parent) == BSON_TYPE_ARRAY;
  out += is_array ? '[' : '{';
  const std::size_t start = out.size();
  bson_iter_t member;
  for (bson_iter_recurse(&parent, &member); bson_iter_next(&member);) {
    if (out.size() > start) out += ',';
    if (!is_array) out.append(cdc::json_quote(bson_iter_key(&member))).push_back(':');
    append_bson_value(member, is_array ? dates : dates.below(bson_iter_key(&member)), TypeKind::kUnknown, out);
  }
  out += is_array ? ']' : '}';
}

void append_bson_value(const bson_iter_t& value, const DatePaths& dates, TypeKind type, std::string& out) {
  switch (bson_iter_type(&value)) {
    case BSON_TYPE_UTF8:
      return append_json_string(string_at(value), out);
    case BSON_TYPE_DOUBLE:
      return append_double(bson_iter_double(&value), out);
    case BSON_TYPE_DECIMAL128:
      return append_decimal(value, out);
    case BSON_TYPE_DOCUMENT:
    case BSON_TYPE_ARRAY:
      return append_members(value, dates, out);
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
      out += dates.is_date() ? date : R"({"$date":)" + date + '}';
      return;
    }
    default:
      return append_foreign_value(value, out);
  }
}

}  // namespace

std::string row_json(const Document& document, const mirror::Table& table, const DatePaths& dates) {
  std::string out = "{";
  bson_iter_t field;
  for (bson_iter_init(&field, document.get()); bson_iter_next(&field);) {
    const std::string_view name = bson_iter_key(&field);
    const auto column = std::ranges::find(table.columns, name, &TableColumn::name);
    if (name == "_id" && column == table.columns.end()) continue;
    if (out.size() > 1) out += ',';
    append_json_string(name, out);
    append_bson_value(field, dates.below(name), column == table.columns.end() ? TypeKind::kUnknown : column->type.kind, out += ':');
  }
  return out + '}';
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
