// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/deferred_tables.hpp"

#include <cstdint>
#include <functional>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/table.hpp"

namespace sluice::app {
namespace json = boost::json;

std::string DeferredTables::label(const json::value& table) {
  return fmt::format("{}.{}", std::string_view(table.at("schema").as_string()), std::string_view(table.at("name").as_string()));
}

const json::array& DeferredTables::tables() const {
  return array_field(listing_, "tables");
}

bool DeferredTables::are_all() const {
  return !tables().empty() && number_or_zero(listing_, "followed") == 0;
}

std::uint64_t DeferredTables::rows() const {
  std::uint64_t total = 0;
  for (const json::value& table : tables()) total += number_or_zero(table, "rows");
  return total;
}

std::vector<std::string> DeferredTables::notice() const {
  if (tables().empty()) return {};
  std::uint64_t total = 0;
  std::multimap<std::uint64_t, std::string, std::greater<>> cures;
  for (const json::value& table : tables()) {
    const std::uint64_t bytes = number_or_zero(table, "bytes");
    total += bytes;
    if (bytes > 0 && value_field(table, "cure") != "") cures.emplace(bytes, std::string(table.at("cure").as_string()));
  }
  std::vector lines{
      fmt::format("--finish will copy {} of {} in all. A table cannot be followed if it is UNLOGGED or has no replica identity.",
                  counted_noun(tables().size(), "table"), format_bytes(total))};
  if (!cures.empty()) lines.emplace_back("For a shorter downtime, you can run any of these statements at the source while this copy runs:");
  for (const auto& [bytes, cure] : cures) lines.push_back(fmt::format("  {} -- {}", cure, format_bytes(bytes)));
  return lines;
}

json::object DeferredTables::by_label(const char* member) const {
  json::object values;
  for (const json::value& table : tables()) values[label(table)] = value_field(table, member);
  return values;
}

json::array DeferredTables::migrated_since(const json::value& earlier) const {
  json::array migrated;
  for (const json::value& table : tables()) {
    const json::value& shape = value_field(earlier, label(table));
    if (!shape.is_null() && shape != value_field(table, "shape")) migrated.push_back(table);
  }
  return migrated;
}

std::string DeferredTables::written_since(const json::value& earlier) const {
  std::vector<std::string> names;
  for (const json::value& table : tables()) {
    if (value_field(earlier, label(table)) != value_field(table, "version")) names.push_back(label(table));
  }
  return fmt::to_string(fmt::join(names, ", "));
}

std::vector<std::string> DeferredTables::copy_arguments(const CopyJob& job, bool replaces) const {
  const CopyOptions& options = job.options;
  std::vector<std::string> arguments{options.source, options.rest.back(), "--fresh", fmt::format("--jobs={}", options.jobs)};
  const auto add = [&](const char* option, const std::string& value) { arguments.insert(arguments.end(), {option, value}); };
  if (replaces) arguments.emplace_back("--replace");
  for (const json::value& table : tables()) add("--table", std::string(table.at("entry").as_string()));
  for (const auto& directory : options.plugin_path) add("--plugin-path", directory.string());
  for (const std::string& setting : options.destination_settings) add("--destination-option", setting);
  for (const std::string& setting : options.source_settings) {
    if (!setting.starts_with("tables=") && !setting.starts_with("publication=")) add("--source-option", setting);
  }
  add("--source-option", "full_schema=true");  // an older edition lacks this default
  // An entry for a followed table would match no column.
  add("--source-option", "exclude_columns=" + config_literal(json::serialize(array_field(listing_, "exclude_columns"))));
  return arguments;
}

}  // namespace sluice::app
