// SPDX-License-Identifier: Apache-2.0
#include "object_template.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include <sluice/outcome.hpp>

namespace sluice::s3 {
namespace {

constexpr const char* kObjectTemplatePointer = "/object_template";
constexpr const char* kObjectTemplateHint = "end it like {kafka_topic}+{partition}+{offset}.json";

NameTemplate object_text(std::string_view pattern) {
  return {kObjectTemplatePointer,
          pattern,
          {.placeholders = "{kafka_topic}, {stream}, {topic}, {partition}, {offset}, {field.PATH}, {date}, {year}, {month}, {day}, {hour} "
                           "or {minute}",
           .pad_year = true}};
}

bool has_text(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

// A control character has no form in S3's XML, and the levels could leave a local directory.
bool is_valid_object_key(const std::string& key) {
  const std::string path = '/' + key + '/';
  return !has_text(path, "//") && !has_text(path, "/./") && !has_text(path, "/../") &&
         std::ranges::none_of(key, [](unsigned char c) { return c < ' '; });
}

}  // namespace

JsonValue nested_field(JsonValue value, std::string_view path) {
  for (std::size_t dot = 0; (dot = path.find('.')) != std::string_view::npos; path.remove_prefix(dot + 1))
    value = value[path.substr(0, dot)];
  return value[path];
}

ObjectTemplate::ObjectTemplate(std::string_view pattern) {
  std::set<std::string_view> names;
  std::size_t start = 0;
  for (std::size_t at = 0; !names.contains("offset") && (at = pattern.find('{', at)) != std::string_view::npos;) {
    if (pattern.substr(at).starts_with("{{")) {
      at += 2;
      continue;
    }
    const std::size_t end = pattern.find('}', at);
    if (end == std::string_view::npos) break;
    const std::string_view name = pattern.substr(at + 1, end - at - 1);
    names.insert(name);
    if (name == "offset" || (name.starts_with("field.") && name != "field.")) {
      pieces_.push_back({object_text(pattern.substr(start, at - start)), std::string(name == "offset" ? "" : name.substr(6))});
      start = end + 1;
    }
    at = end + 1;
  }
  const NameTemplate ending = object_text(pattern.substr(start));
  const bool names_topic = names.contains("kafka_topic") || (names.contains("stream") && names.contains("topic"));
  if (!names.contains("offset") || !names.contains("partition") || !names_topic) {
    throw ConfigError(kObjectTemplatePointer, "the template needs {kafka_topic} (or {stream} and {topic}), {partition} and then {offset}",
                      kObjectTemplateHint);
  }
  ending_ = ending.example();
  if (!ending.is_constant() || has_text(ending_, "/"))
    throw ConfigError(kObjectTemplatePointer, "only fixed text without a slash can follow {offset}", kObjectTemplateHint);
  if (has_text(pattern, "{partition}{offset}") || has_text(pattern, "topic}{partition}"))
    throw ConfigError(kObjectTemplatePointer, "the topic, partition and offset need text between them", kObjectTemplateHint);
  if (!is_valid_object_key(example_stem() + '0' + ending_)) {
    throw ConfigError(kObjectTemplatePointer,
                      R"(the key must not start with a slash, or have a control character or an empty, "." or ".." segment)");
  }
}

void ObjectTemplate::render_stem(const NameTemplate::Input& input, JsonValue payload, std::string& out) {
  out.clear();
  for (Piece& piece : pieces_) {
    piece.text.render(input, scratch_);
    out += scratch_;
    if (piece.field.empty()) continue;
    const JsonValue value = nested_field(payload, piece.field);
    if (payload.exists() && !value.exists())
      throw RecordError("record.invalid_name", fmt::format("the record has no field {}", piece.field));
    if (value.kind() >= JsonKind::kArray)
      throw RecordError("record.invalid_name", fmt::format("the field {} is an object or an array", piece.field));
    out += value.kind() <= JsonKind::kNull ? "null" : value.text();
  }
  if (!is_valid_object_key(out + '0'))
    throw RecordError("record.invalid_name", R"(the record's object key has a control character or an empty, "." or ".." segment)");
}

std::string ObjectTemplate::example_stem() const {
  std::string stem;
  for (const Piece& piece : pieces_) stem += piece.text.example() + (piece.field.empty() ? "" : "x");
  return stem;
}

std::string ObjectTemplate::example_directory() const {
  return directory_of_key(example_stem());
}

}  // namespace sluice::s3
