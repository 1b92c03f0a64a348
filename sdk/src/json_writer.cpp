// SPDX-License-Identifier: Apache-2.0
#include <sluice/json_writer.hpp>

#include <array>
#include <charconv>
#include <cmath>
#include <stdexcept>
#include <utility>

#include <sluice/delivery/documents.hpp>
#include <sluice/outcome.hpp>
#include <sluice/record.hpp>
#include <sluice/record_json.hpp>
#include <sluice/utf8.hpp>

namespace sluice {
namespace {

bool holds_json_container(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && (text[first] == '{' || text[first] == '[') && is_valid_json(text, kJsonNestingMax);
}

}  // namespace

void JsonWriter::misplaced(const char* why) {
  throw std::logic_error(std::string("JsonWriter: ") + why);
}

void JsonWriter::check_text(std::string_view text) const {
  if (text_ == Text::kChecked && !is_utf8(text)) throw RecordError("record.not_utf8", "the text is not UTF-8, so JSON cannot hold it");
}

JsonWriter& JsonWriter::begin(char opening) {
  next_value();
  out_ += opening;
  open_ += opening;
  is_first_ = true;
  return *this;
}

JsonWriter& JsonWriter::end(char opening, char closing) {
  if (!open_.ends_with(opening)) misplaced("the end does not match the last begin");
  if (has_key_) misplaced("the last key has no value");
  open_.pop_back();
  out_ += closing;
  is_first_ = false;
  return *this;
}

JsonWriter& JsonWriter::begin_object() {
  return begin('{');
}
JsonWriter& JsonWriter::end_object() {
  return end('{', '}');
}
JsonWriter& JsonWriter::begin_array() {
  return begin('[');
}
JsonWriter& JsonWriter::end_array() {
  return end('[', ']');
}

JsonWriter& JsonWriter::key(std::string_view utf8) {
  check_text(utf8);
  start_member();
  style_.append_string(utf8, out_);
  return end_key();
}

JsonWriter& JsonWriter::string(std::string_view utf8) {
  check_text(utf8);
  style_.append_string(utf8, next_value());
  return *this;
}

JsonWriter& JsonWriter::number(double value) {
  if (!std::isfinite(value)) throw RecordError("record.unencodable", "JSON cannot hold the number " + std::to_string(value));
  std::array<char, 32> digits{};
  return raw({digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr});
}

JsonWriter& JsonWriter::value(JsonValue value) {
  next_value();
  value.append_json(out_);
  return *this;
}

JsonWriter& JsonWriter::payload(const Record& record) {
  if (record.is_tombstone()) throw RecordError("record.tombstone", "the record has no payload");
  const std::string_view bytes = record.payload_or_empty();
  if (record.format() != Format::kJson && !holds_json_container(bytes)) return string(bytes);
  TypedRowParser rows;
  return value(rows.parse(record));
}

JsonWriter& JsonWriter::raw_members(std::string_view object) {
  if (!object.starts_with('{') || !object.ends_with('}')) misplaced("raw_members needs an object");
  if (object.size() == 2) return *this;
  start_member();
  out_ += object.substr(1, object.size() - 2);
  return *this;
}

}  // namespace sluice
