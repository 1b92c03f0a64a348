// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/plugin_paths.hpp"

#include <system_error>

#include <boost/json.hpp>

namespace sluice::config {
namespace {

namespace json = boost::json;

std::string escape_glob(std::string_view literal) {
  std::string out;
  for (const char c : literal) {
    if (std::string_view("\\*?[]{},").contains(c)) out += '\\';
    out += c;
  }
  return out;
}

const json::value* schema_keyword(const json::value* schema, std::string_view name) {
  return schema != nullptr && schema->is_object() ? schema->get_object().if_contains(name) : nullptr;
}

// A program without a slash is looked up in PATH.
void prefix_program(json::value& program, const std::string& prefix) {
  std::string_view path = program.is_string() ? std::string_view(program.get_string()) : std::string_view();
  if (!path.contains('/') || path.starts_with('/')) return;
  while (path.starts_with("./")) path.remove_prefix(2);
  program = prefix + std::string(path);
}

// `prefix` ends in a slash. ".." stays in the path, because only the file system can resolve it across symbolic links.
void prefix_paths(json::value& value, const json::value* schema, const std::string& prefix) {
  if (schema == nullptr) return;
  if (const json::value* kind = schema_keyword(schema, "format"); kind != nullptr && *kind == "sluice-command") {
    prefix_program(value.is_array() && !value.get_array().empty() ? value.get_array().front() : value, prefix);
  } else if (json::object* object = value.if_object()) {
    for (auto& member : *object) prefix_paths(member.value(), schema_keyword(schema_keyword(schema, "properties"), member.key()), prefix);
  } else if (json::array* items = value.if_array()) {
    for (json::value& item : *items) prefix_paths(item, schema_keyword(schema, "items"), prefix);
  } else if (const json::value* format = schema_keyword(schema, "format"); format != nullptr && value.is_string()) {
    std::string_view path = value.get_string();
    const bool is_pattern = *format == "sluice-path-pattern";
    if (path.empty() || path.starts_with('/') || (!is_pattern && *format != "sluice-path")) return;
    while (path.starts_with("./")) path.remove_prefix(2);
    value = (is_pattern ? escape_glob(prefix) : prefix) + std::string(path);
  }
}

}  // namespace

std::string resolve_plugin_paths(std::string_view config_json, std::string_view schema_json, const std::filesystem::path& directory) {
  boost::system::error_code malformed;
  const json::value schema = json::parse(schema_json, malformed);
  if (malformed || !schema_json.contains("sluice-")) return std::string(config_json);
  json::value config = json::parse(config_json, malformed);
  if (malformed) return std::string(config_json);
  // Sources store paths in their state, so the result must not depend on how the user spelled --config.
  std::error_code no_working_directory;
  const std::filesystem::path absolute = std::filesystem::absolute(directory / ".", no_working_directory).lexically_normal();
  prefix_paths(config, &schema, absolute.string());
  return json::serialize(config);
}

}  // namespace sluice::config
