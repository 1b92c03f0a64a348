// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/commented_toml.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::size_t kCommentColumns = 98;

// TOML, unlike JSON, allows no DEL in a string.
std::string toml_scalar_text(const json::value& value) {
  std::string text = json::serialize(value);
  for (std::size_t at = text.find('\x7f'); at != std::string::npos; at = text.find('\x7f', at)) text.replace(at, 1, "\\u007f");
  return text;
}

std::string toml_value_text(const json::value& value) {
  std::vector<std::string> parts;
  if (const json::array* items = value.if_array()) {
    for (const json::value& item : *items) parts.push_back(toml_value_text(item));
    return fmt::format("[{}]", fmt::join(parts, ", "));
  }
  if (const json::object* table = value.if_object()) {
    for (const auto& member : *table) parts.push_back(toml_key_text(member.key()) + " = " + toml_value_text(member.value()));
    return parts.empty() ? "{}" : fmt::format("{{ {} }}", fmt::join(parts, ", "));
  }
  return value.is_double() ? fmt::to_string(value.get_double()) : toml_scalar_text(value);
}

json::value placeholder_for(const json::value& rules, bool required) {
  if (const json::value& fallback = value_field(rules, "default"); !fallback.is_null()) return fallback;
  for (const char* list : {"examples", "enum"}) {
    if (!array_field(rules, list).empty()) return array_field(rules, list).front();
  }
  for (const char* bound : {"minimum", "x-sluice-minimum"}) {
    if (!value_field(rules, bound).is_null()) return value_field(rules, bound);
  }
  const std::string type = text_field(rules, "type");
  if (type == "boolean") return false;
  if (type == "integer" || type == "number") return 0;
  if (type == "object") return json::object();
  if (type == "array") return json::array(required ? 1 : 0, placeholder_for(value_field(rules, "items"), required));
  if (required) return "change_me";
  return value_field(rules, "writeOnly") == true ? "${env:NAME}" : "";
}

std::string setting_comment(const json::value& rules, bool required) {
  std::vector<std::string> sentences;
  if (required) sentences.emplace_back("Required.");
  if (value_field(rules, "description").is_string()) sentences.push_back(text_field(rules, "description"));
  json::array choices;
  std::ranges::copy_if(array_field(rules, "enum"), std::back_inserter(choices), [&](const json::value& choice) {
    return std::ranges::count(array_field(rules, "x-sluice-deprecated-values"), choice) == 0;
  });
  if (!choices.empty()) sentences.push_back("Choices: " + toml_value_text(choices));
  return toml_comment(fmt::to_string(fmt::join(sentences, " ")));
}

std::string dotted_assignments(const std::string& path, const json::value& value) {
  if (!value.is_object() || value.get_object().empty()) return fmt::format("{} = {}\n", path, toml_value_text(value));
  std::string lines;
  for (const auto& member : value.get_object()) lines += dotted_assignments(path + "." + toml_key_text(member.key()), member.value());
  return lines;
}

// A value that the schema does not list is written too, so that `sluice check` can judge it.
void add_unlisted_settings(const json::value& schema, const json::value& values, const std::string& prefix, SettingsText& out) {
  if (!values.is_object()) return;
  for (const auto& member : values.get_object()) {
    if (value_field(value_field(schema, "properties"), member.key()).is_null())
      out.active += "\n" + dotted_assignments(prefix + toml_key_text(member.key()), member.value());
  }
}

// Nested tables use dotted keys, so that any line can be uncommented by itself. Keys are required only in a table that is in use.
void add_setting_blocks(const json::value& schema, const json::value& values, const std::string& prefix, bool in_use, SettingsText& out) {
  add_unlisted_settings(schema, values, prefix, out);
  const json::object* properties = value_field(schema, "properties").if_object();
  if (properties == nullptr) return;
  for (const auto& property : *properties) {
    const json::value& rules = property.value();
    const json::value& given = value_field(values, property.key());
    const bool required = in_use && (std::ranges::count(array_field(schema, "required"), json::value(property.key())) > 0 ||
                                     value_field(rules, "x-sluice-required") == true);
    const bool active = required || !given.is_null();
    if (!active && value_field(rules, "deprecated") == true) continue;
    const std::string key = prefix + toml_key_text(property.key());
    if (value_field(rules, "properties").is_object()) {
      add_setting_blocks(rules, given, key + ".", active, out);
      continue;
    }
    (active ? out.active : out.optional) += fmt::format("\n{}{}{} = {}\n", setting_comment(rules, required), active ? "" : "#", key,
                                                        toml_value_text(given.is_null() ? placeholder_for(rules, required) : given));
  }
}

}  // namespace

std::string toml_key_text(std::string_view key) {
  constexpr std::string_view kBare = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
  return !key.empty() && key.find_first_not_of(kBare) == std::string_view::npos ? std::string(key) : toml_scalar_text(json::string(key));
}

std::string toml_assignment(std::string_view key, const json::value& value) {
  return dotted_assignments(toml_key_text(key), value);
}

std::string toml_comment(std::string_view text) {
  const std::string one_line = printable(text);
  std::string out;
  for (std::string_view rest = one_line; !rest.empty();) {
    const std::size_t end = rest.size() <= kCommentColumns ? rest.size() : std::min(rest.rfind(' ', kCommentColumns), rest.size());
    out += fmt::format("# {}\n", rest.substr(0, end));
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return out;
}

SettingsText commented_settings(const json::value& schema, const json::value& values) {
  SettingsText text;
  add_setting_blocks(schema, values, "", true, text);
  return text;
}

}  // namespace sluice::app
