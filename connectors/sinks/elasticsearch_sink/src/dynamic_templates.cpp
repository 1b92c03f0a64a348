// SPDX-License-Identifier: Apache-2.0
#include "dynamic_templates.hpp"

#include <fnmatch.h>

#include <sluice/json_writer.hpp>

#include "settings.hpp"

namespace sluice::elasticsearch_sink {
namespace {

// `patterns` is one pattern or a list, in which only * is special.
bool matches_any(JsonValue patterns, const std::string& text) {
  for (const JsonValue pattern : patterns) {
    if (matches_any(pattern, text)) return true;
  }
  const std::string glob = replace_each(replace_each(std::string(patterns.text()), "[", "[[]"), "?", "[?]");
  return !glob.empty() && ::fnmatch(glob.c_str(), text.c_str(), FNM_NOESCAPE) == 0;
}

}  // namespace

std::optional<std::string> apply_dynamic_templates(JsonValue templates, const std::string& path, std::string_view detected,
                                                   std::string_view type) {
  const std::string name = path.substr(path.rfind('.') + 1);
  for (const JsonValue named : templates) {
    for (const JsonValue rule : named) {
      const auto selects = [&](const char* include, const char* exclude, const std::string& text) {
        return (!rule[include].exists() || matches_any(rule[include], text)) && !matches_any(rule[exclude], text);
      };
      if (!selects("match_mapping_type", "unmatch_mapping_type", std::string(detected))) continue;
      if (rule["match_pattern"].text() == "regex") return "";
      if (!selects("match", "unmatch", name) || !selects("path_match", "path_unmatch", path)) continue;
      if (rule["mapping"].kind() != JsonKind::kObject) return "";
      std::string mapping;
      JsonWriter json(mapping);
      json.begin_object();
      if (!rule["mapping"]["type"].exists()) json.key("type").string(type);
      for (const JsonValue option : rule["mapping"]) json.key(option.key()).value(option);
      json.end_object();
      std::string quoted;
      JsonWriter(quoted).string(name);
      return replace_each(replace_each(mapping, "{dynamic_type}", type), "{name}", quoted.substr(1, quoted.size() - 2));
    }
  }
  return std::nullopt;
}

}  // namespace sluice::elasticsearch_sink
