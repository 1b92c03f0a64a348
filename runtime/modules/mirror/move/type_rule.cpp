// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/move/type_rule.hpp"

#include <fnmatch.h>

#include <fmt/format.h>

namespace sluice::app {
namespace {

bool matches_type_pattern(const std::string& pattern, const std::string& text) {
  return pattern == text || fnmatch(pattern.c_str(), text.c_str(), FNM_CASEFOLD) == 0;
}

}  // namespace

Result<TypeRule> TypeRule::parse(const std::string& text) {
  const std::size_t equals = text.rfind('=');
  std::string left = text.substr(0, equals);
  TypeRule rule{.type = equals == std::string::npos ? "" : text.substr(equals + 1), .text = text};
  const std::size_t dot = left.rfind('.');
  if (dot == std::string::npos) {
    rule.source_type = left;
  } else {
    const std::size_t colon = left.find(':', dot);
    if (colon != std::string::npos) rule.source_type = left.substr(colon + 1);
    rule.table = left.substr(0, dot);
    rule.column = left.substr(0, colon).substr(dot + 1);
  }
  if (rule.table.empty() || rule.column.empty() || rule.source_type.empty() || rule.type.empty()) {
    return fail(Errc::kInvalidArgument,
                fmt::format("--type takes TABLE.COLUMN=TYPE, SOURCE_TYPE=TYPE or TABLE.COLUMN:SOURCE_TYPE=TYPE, not `{}`", text));
  }
  return rule;
}

Result<void> apply_type_rules(const std::vector<TypeRule>& rules, std::vector<TableSchema>& schemas) {
  for (const TypeRule& rule : rules) {
    bool is_used = false;
    for (TableSchema& schema : schemas) {
      if (!matches_type_pattern(rule.table, schema.table.name) && !matches_type_pattern(rule.table, schema.table.label())) continue;
      for (boost::json::object* column : schema.items("columns")) {
        if (!matches_type_pattern(rule.column, raw_field(*column, "name"))) continue;
        if (!matches_type_pattern(rule.source_type, raw_field(*column, "type"))) continue;
        (*column)["wanted_type"] = rule.type;
        is_used = true;
      }
    }
    if (!is_used) return fail(Errc::kNotFound, fmt::format("--type {} matches no mirrored column", rule.text));
  }
  return {};
}

}  // namespace sluice::app
