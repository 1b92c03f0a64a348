// SPDX-License-Identifier: Apache-2.0
#include "document.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>
#include <vector>

#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>

#include "date.hpp"

namespace sluice::mongodb_sink {
namespace {

constexpr std::size_t kNumberLengthMax = 1000;

int length_of(std::string_view text) {
  return static_cast<int>(text.size());
}
const char* data_of(std::string_view text) {
  return text.empty() ? "" : text.data();
}

std::string significant_digits(std::string_view number) {
  std::string digits(number.substr(0, number.find_first_of("eE")));
  std::erase(digits, '.');
  return digits.erase(0, digits.find_first_not_of("-0"));
}

// Nothing for an integer, or if the double would print with other digits.
std::optional<double> as_double(std::string_view text) {
  double value = 0;
  if (text.find_first_of(".eE") == text.npos || std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc()) {
    return std::nullopt;
  }
  const std::string digits = significant_digits(text);
  if (std::ssize(digits) <= std::numeric_limits<double>::digits10) return value;
  if (std::ssize(digits) > std::numeric_limits<double>::max_digits10) return std::nullopt;
  return digits == significant_digits(fmt::format("{:.{}e}", value, digits.size() - 1)) ? std::optional(value) : std::nullopt;
}

void add_number(bson_t* bson, std::string_view name, JsonValue value) {
  const auto integer = value.as_int64();
  bson_decimal128_t decimal{};
  if (integer && std::in_range<std::int32_t>(*integer)) {
    bson_append_int32(bson, data_of(name), length_of(name), static_cast<std::int32_t>(*integer));
  } else if (integer) {
    bson_append_int64(bson, data_of(name), length_of(name), *integer);
  } else if (const auto real = as_double(value.text())) {
    bson_append_double(bson, data_of(name), length_of(name), *real);
  } else if (value.text().size() < kNumberLengthMax && bson_decimal128_from_string(std::string(value.text()).c_str(), &decimal)) {
    bson_append_decimal128(bson, data_of(name), length_of(name), &decimal);
  } else {
    reject_record(fmt::format("the number in field \"{}\" does not fit Decimal128; send it as a string", name));
  }
}

bool find_path(const bson_t* bson, const char* path, bson_iter_t& found) {
  bson_iter_t root;
  return bson_iter_init(&root, bson) && bson_iter_find_descendant(&root, path, &found);
}

}  // namespace

void reject_record(std::string reason) {
  throw RecordError("mongodb.record", std::move(reason));
}

DatePaths DatePaths::below(std::string_view name) const {
  DatePaths child;
  for (const std::string_view path : paths_) {
    if (path == name) {
      child.is_date_ = true;
    } else if (path.starts_with(name) && path[name.size()] == '.') {
      child.paths_.push_back(path.substr(name.size() + 1));
    }
  }
  return child;
}

void Document::add(std::string_view name, JsonValue value, const DatePaths& dates) {
  if (name.find('\0') != name.npos) reject_record("a field name contains a NUL character");
  const JsonKind kind = value.kind();
  if (is_extended_date(value) || (dates.is_date() && kind != JsonKind::kNull && kind != JsonKind::kArray)) {
    const auto date = date_of(value);
    if (!date) reject_record(fmt::format("the field \"{}\" is not a date: use ISO 8601 text or an integer of Unix milliseconds", name));
    bson_append_date_time(bson_, data_of(name), length_of(name), *date);
  } else if (kind == JsonKind::kString) {
    bson_append_utf8(bson_, data_of(name), length_of(name), data_of(value.text()), length_of(value.text()));
  } else if (kind == JsonKind::kNumber) {
    add_number(bson_, name, value);
  } else if (kind == JsonKind::kBool) {
    bson_append_bool(bson_, data_of(name), length_of(name), *value.as_bool());
  } else if (kind == JsonKind::kObject) {
    check_names(value);
    Document object;
    for (const JsonValue member : value) object.add(member.key(), member, dates.below(member.key()));
    add(name, object);
  } else if (kind == JsonKind::kArray) {
    Document array;
    std::size_t index = 0;
    for (const JsonValue item : value) array.add(std::to_string(index++), item, dates);
    bson_append_array(bson_, data_of(name), length_of(name), array.get());
  } else {
    bson_append_null(bson_, data_of(name), length_of(name));
  }
  if (bson_->len > kDocumentBytesMax) reject_record("the document exceeds MongoDB's limit of 16 MiB");
}

void Document::add(std::string_view name, std::string_view bytes) {
  if (is_utf8(bytes)) {
    bson_append_utf8(bson_, data_of(name), length_of(name), data_of(bytes), length_of(bytes));
  } else {
    bson_append_binary(bson_, data_of(name), length_of(name), BSON_SUBTYPE_BINARY, reinterpret_cast<const std::uint8_t*>(bytes.data()),
                       static_cast<std::uint32_t>(bytes.size()));
  }
}

void Document::add(std::string_view name, const Document& child) {
  bson_append_document(bson_, data_of(name), length_of(name), child.get());
}

void Document::add_id(std::string_view name, const Document& from) {
  bson_iter_t id;
  if (!find_path(from.get(), "_id", id)) reject_record("the document has no _id");
  bson_append_iter(bson_, data_of(name), length_of(name), &id);
}

std::string Document::text(const char* path) const {
  bson_iter_t found;
  return find_path(bson_, path, found) && bson_iter_type(&found) == BSON_TYPE_UTF8 ? bson_iter_utf8(&found, nullptr) : "";
}

std::optional<std::int64_t> Document::integer(const char* path) const {
  bson_iter_t found;
  return find_path(bson_, path, found) ? std::optional(bson_iter_as_int64(&found)) : std::nullopt;
}

std::optional<Document> Document::child(const char* path) const {
  bson_iter_t found;
  if (!find_path(bson_, path, found) || bson_iter_type(&found) != BSON_TYPE_DOCUMENT) return std::nullopt;
  std::uint32_t size = 0;
  const std::uint8_t* data = nullptr;
  bson_iter_document(&found, &size, &data);
  return Document(bson_new_from_data(data, size));
}

std::vector<Document> Document::children(const char* path) const {
  std::vector<Document> documents;
  bson_iter_t array;
  bson_iter_t item;
  if (!find_path(bson_, path, array) || !bson_iter_recurse(&array, &item)) return documents;
  while (bson_iter_next(&item) && bson_iter_type(&item) == BSON_TYPE_DOCUMENT) {
    std::uint32_t size = 0;
    const std::uint8_t* data = nullptr;
    bson_iter_document(&item, &size, &data);
    documents.emplace_back(bson_new_from_data(data, size));
  }
  return documents;
}

std::string Document::hex(const char* path) const {
  bson_iter_t found;
  if (!find_path(bson_, path, found) || bson_iter_type(&found) != BSON_TYPE_BINARY) return "";
  std::uint32_t size = 0;
  const std::uint8_t* data = nullptr;
  bson_iter_binary(&found, nullptr, &size, &data);
  std::string digits;
  values::append_hex({reinterpret_cast<const char*>(data), size}, digits);
  return digits;
}

void check_names(JsonValue fields) {
  std::vector<std::string_view> names;
  for (const JsonValue field : fields) names.push_back(field.key());
  std::ranges::sort(names);
  if (const auto twice = std::ranges::adjacent_find(names); twice != names.end())
    reject_record(fmt::format("field \"{}\" appears twice", *twice));
}

Document same_id(const Document& document) {
  Document equal;
  equal.add_id("$eq", document);
  return single("_id", equal);
}

}  // namespace sluice::mongodb_sink
