// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/events/log_line.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <sluice/time/rfc3339.hpp>
#include <string>
#include <utility>

#include "codec/value/json.hpp"
#include "runtime/transform/columns/originals.hpp"
#include "runtime/transform/parsers/scanner.hpp"

namespace sluice::transform {
namespace {

char folded_letter(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

// Whether the suffix is a whole part of the name, so that "app.log.1" has ".log" and "app.logins" does not.
bool has_name_part(std::string_view name, std::string_view suffix) {
  for (std::size_t at = name.find(suffix); at != std::string_view::npos; at = name.find(suffix, at + 1)) {
    const std::string_view rest = name.substr(at + suffix.size());
    if (rest.empty() || std::isalpha(static_cast<unsigned char>(rest.front())) == 0) return true;
  }
  return false;
}

}  // namespace

bool is_log_path(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  return has_name_part(name, ".log") || name.ends_with("_log") || name.ends_with(".out") || name.ends_with(".err") ||
         path.starts_with("/var/log/");
}

std::optional<TimestampUs> time_of_line(const Value& object) {
  constexpr std::array<std::string_view, 4> kNames{"@timestamp", "timestamp", "time", "ts"};
  for (const std::string_view name : kNames) {
    const Value* const field = object.find(name);
    const auto time = field != nullptr && field->is(Kind::kString) ? rfc3339_to_us(field->text()) : std::nullopt;
    if (time && *time > 0) return TimestampUs(*time);
  }
  return std::nullopt;
}

const Value* find_in_any_case(const Value& object, std::string_view name) {
  for (const Field& field : object.fields()) {
    if (std::ranges::equal(field.name, name, {}, folded_letter, folded_letter)) return &field.value;
  }
  return nullptr;
}

void add_beside(Value& object, Field field, Arena& arena) {
  while (const Value* const own = find_in_any_case(object, field.name)) {
    if (field.value.is(Kind::kNull) || is_same_content(*own, field.value)) return;
    field.name = arena.copy("origin_" + std::string(field.name));
  }
  object.append(arena, field.name, field.value);
}

std::optional<Value> outline_of_object(std::string_view json, Arena& arena) {
  Value outline = Value::object();
  std::size_t depth = 0;
  bool expects_name = true;
  for (std::size_t at = 0; at < json.size(); ++at) {
    const char c = json[at];
    if (c == '{' || c == '[') ++depth;
    if (depth == 0) return std::nullopt;
    if ((c == '}' || c == ']') && --depth == 0) {
      const bool lacks_field = expects_name && !outline.fields().empty();
      return c == '}' && at + 1 == json.size() && !lacks_field ? std::optional(outline) : std::nullopt;
    }
    if (c == ',' && depth == 1) expects_name = true;
    if (c != '"') continue;
    const auto text = Scanner{json.substr(at)}.quoted();
    if (!text) return std::nullopt;
    const std::string_view literal = json.substr(at, text->size() + 2);
    at += literal.size() - 1;
    if (depth > 1) continue;
    if (std::exchange(expects_name, false)) {
      outline.append(arena, text->contains('\\') ? parse_json(literal, arena).value_or(Value()).text() : *text, Value());
    } else {
      outline.fields().back().value = Value::string(*text);
    }
  }
  return std::nullopt;
}

}  // namespace sluice::transform
