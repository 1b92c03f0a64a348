// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/deferred_translation.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/config/module_support.hpp"
#include "runtime/config/referenced_files.hpp"
#include "runtime/config/references.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

TranslateDeferred translate_deferred_table = nullptr;

// Any of them may have come from a reference, so reports of a reload must not show them.
void mark_strings_external(Tree& tree) {
  if (auto* table = tree.get<Tree::Table>()) {
    for (TreeMember& member : *table) mark_strings_external(member.value);
  } else if (auto* items = tree.get<Tree::Array>()) {
    for (Tree& item : *items) mark_strings_external(item);
  }
  tree.is_external = tree.get<std::string>() != nullptr;
}

}  // namespace

std::expected<std::string, std::string> ReferenceReader::operator()(const std::string& reference) {
  Tree text(reference, Origin());
  std::ranges::move(secret_file_paths(text), std::back_inserter(files));
  std::vector<Finding> findings;
  resolve_references(text, environment, findings, allowed);
  if (findings.empty()) return *text.get<std::string>();
  has_failed = true;
  cause = findings.front().cause;
  return std::unexpected(findings.front().message);
}

void set_deferred_translation(TranslateDeferred translate) {
  translate_deferred_table = translate;
}

bool expand_deferred(Tree& connector, ReferenceReader& references, std::vector<Finding>& findings) {
  const Tree table = *connector.find(kDeferredTable);
  std::erase_if(*connector.get<Tree::Table>(), [](const TreeMember& member) { return member.key == kDeferredTable; });
  const auto reject = [&](std::string_view problem) {
    findings.emplace_back(error_at(table.origin, fmt::format("`{}`: {}", kDeferredTable, problem))).cause = references.cause;
    return false;
  };
  if (translate_deferred_table == nullptr) return reject(absent_module_error("this table", "connect").message());
  const auto translated = translate_deferred_table(tree_to_json(table), references);
  if (!translated) return reject(translated.error());
  Tree settings = json_to_tree(*translated, Tree(false, table.origin));
  if (const std::string plugin = string_at(settings, "plugin"); plugin != string_at(connector, "plugin"))
    return reject(fmt::format("the configuration now needs the plugin {}; submit or import it again", plugin));
  mark_strings_external(*settings.find("plugin_config"));
  merge_below(connector, settings);
  return true;
}

}  // namespace sluice::config
