// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/advice.hpp"

#include <algorithm>
#include <array>

namespace sluice {
namespace {

constexpr std::string_view kAdvisedNameBytes = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.";
constexpr std::string_view kAdvisedPluginTable = "plugin_config.";
// MySQL quotes its identifiers like settings. A statement lasts until the end of the sentence.
constexpr auto kAdvisedSqlVerbs = std::to_array<std::string_view>({"ALTER", "CREATE", "DROP", "GRANT", "RENAME"});

bool has_advised_path(const config::Schema& table, std::string_view path) {
  const std::size_t dot = path.find('.');
  const config::Schema* const member = table.find(path.substr(0, dot));
  return member != nullptr && (dot == std::string_view::npos || has_advised_path(*member, path.substr(dot + 1)));
}

}  // namespace

std::vector<std::string_view> advised_names(std::string_view message) {
  std::vector<std::string_view> names;
  bool is_sql = false;
  for (std::size_t at = 0, end = 0; (at = message.find_first_of(kAdvisedNameBytes, end)) != std::string_view::npos;) {
    end = std::min(message.find_first_not_of(kAdvisedNameBytes, at), message.size());
    const std::string_view before = message.substr(0, at);
    const std::string_view after = message.substr(end);
    std::string_view word = message.substr(at, end - at);
    is_sql = (is_sql || std::ranges::count(kAdvisedSqlVerbs, word) > 0) && !(word.ends_with('.') && after.starts_with(' '));
    while (word.ends_with('.')) word.remove_suffix(1);
    if (word.empty() || before.ends_with("`.`") || after.starts_with("`.`")) continue;
    const bool is_marked = (before.ends_with('`') && after.starts_with('`')) || after.starts_with(" = ");
    if ((is_sql || !is_marked) && word.find_first_of("_.") == std::string_view::npos) continue;
    if (word.starts_with(kAdvisedPluginTable)) word.remove_prefix(kAdvisedPluginTable.size());
    if (std::ranges::count(names, word) == 0) names.push_back(word);
  }
  return names;
}

bool advises_command(std::string_view message, std::string_view command) {
  const std::string start = '`' + std::string(command);
  return message.contains(start + ' ') || message.contains(start + '`');
}

std::string advised_setting(const config::Schema& settings, std::string_view name) {
  // The HTTP client's hints omit the table `tls`.
  for (const std::string& path : {std::string(name), "tls." + std::string(name)}) {
    if (has_advised_path(settings, path)) return path;
  }
  return {};
}

void add_advice(std::string& message, std::string_view sentence) {
  if (message.contains(sentence)) return;
  if (!message.empty()) message += message.ends_with('.') ? " " : ". ";
  message += sentence;
}

}  // namespace sluice
