// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/plugin_paths.hpp"

#include <system_error>

#include <boost/json.hpp>

#include "runtime/config/validate.hpp"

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
void prefix_program(Tree& program, const std::string& prefix) {
  std::string* const text = program.get<std::string>();
  if (text == nullptr || !text->contains('/') || text->starts_with('/')) return;
  std::string_view path = *text;
  while (path.starts_with("./")) path.remove_prefix(2);
  *text = prefix + std::string(path);
}

// `prefix` ends in a slash. ".." stays in the path, because only the file system can resolve it across symbolic links.
void prefix_paths(Tree& value, const json::value* schema, const std::string& prefix) {
  if (schema == nullptr) return;
  const json::value* const format = schema_keyword(schema, "format");
  auto* const items = value.get<Tree::Array>();
  if (format != nullptr && *format == "sluice-command") {
    prefix_program(items != nullptr && !items->empty() ? items->front() : value, prefix);
  } else if (auto* const table = value.get<Tree::Table>()) {
    for (TreeMember& member : *table) prefix_paths(member.value, schema_keyword(schema_keyword(schema, "properties"), member.key), prefix);
  } else if (items != nullptr) {
    for (Tree& item : *items) prefix_paths(item, schema_keyword(schema, "items"), prefix);
  } else if (auto* const text = value.get<std::string>(); text != nullptr && format != nullptr) {
    std::string_view path = *text;
    const bool is_pattern = *format == "sluice-path-pattern";
    if (path.empty() || path.starts_with('/') || (!is_pattern && *format != "sluice-path")) return;
    while (path.starts_with("./")) path.remove_prefix(2);
    *text = (is_pattern ? escape_glob(prefix) : prefix) + std::string(path);
  }
}

void collect_paths(const json::value& value, const json::value* schema, const std::string& setting,
                   std::vector<std::pair<std::string, std::string>>& out) {
  if (schema == nullptr) return;
  if (const json::object* const table = value.if_object()) {
    for (const auto& member : *table) {
      const json::value* const named = schema_keyword(schema_keyword(schema, "properties"), member.key());
      collect_paths(member.value(), named != nullptr ? named : schema_keyword(schema, "additionalProperties"),
                    member_path(setting, std::string(member.key())), out);
    }
  } else if (const json::array* const items = value.if_array()) {
    for (std::size_t i = 0; i < items->size(); ++i) collect_paths((*items)[i], schema_keyword(schema, "items"), item_path(setting, i), out);
  } else if (const json::value* const format = schema_keyword(schema, "format"); format != nullptr && *format == "sluice-path") {
    if (value.is_string() && !value.get_string().empty()) out.emplace_back(setting, value.get_string());
  }
}

}  // namespace

Tree resolve_plugin_paths(Tree config, std::string_view schema_json, const std::filesystem::path& directory) {
  boost::system::error_code malformed;
  const json::value schema = json::parse(schema_json, malformed);
  if (malformed) return config;
  // Sources store paths in their state, so the result must not depend on how the user spelled --config.
  std::error_code no_working_directory;
  const std::filesystem::path absolute = std::filesystem::absolute(directory / ".", no_working_directory).lexically_normal();
  prefix_paths(config, &schema, absolute.string());
  return config;
}

std::vector<std::pair<std::string, std::string>> declared_paths(std::string_view config_json, std::string_view schema_json,
                                                                const std::string& table) {
  boost::system::error_code malformed;  // the result is then null
  const json::value schema = json::parse(schema_json, malformed);
  std::vector<std::pair<std::string, std::string>> paths;
  collect_paths(json::parse(config_json, malformed), &schema, table, paths);
  return paths;
}

}  // namespace sluice::config
