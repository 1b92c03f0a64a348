// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/data_set.hpp"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <array>

namespace sluice::parquet {
namespace {

// These are hidden in every format. Other names with a dot or an underscore may be ordinary logs.
constexpr std::array kEngineDirectories{"_delta_log", "_spark_metadata", "_sluice",          "_impala_insert_staging",
                                        "__magic*",   ".hoodie",         ".spark-staging-*", ".hive-staging*"};
constexpr std::array kEngineFiles{"_SUCCESS", "_metadata", "_common_metadata", "_started_[0-9]*", "_committed_[0-9]*", ".*.crc"};
constexpr std::string_view kUnfinishedCopySuffix = "._COPYING_";

bool matches_name(const char* pattern, const std::string& name) {
  return ::fnmatch(pattern, name.c_str(), 0) == 0;
}

// `rest` is the path below the name.
bool is_engine_name(const std::string& name, std::string_view rest) {
  const auto matches = [&](const char* pattern) { return matches_name(pattern, name); };
  if (rest.empty()) return std::ranges::any_of(kEngineFiles, matches);
  // Hadoop's committer puts the number of the attempt below it.
  if (name == "_temporary") return rest.find('/') != std::string_view::npos && rest.find_first_not_of("0123456789") == rest.find('/');
  return std::ranges::any_of(kEngineDirectories, matches);
}

bool is_iceberg_metadata(const std::string& name) {
  return name.find(".metadata.json") != std::string::npos || name.ends_with("-m0.avro");
}

}  // namespace

bool is_hidden(std::string_view path, bool is_parquet, std::span<const std::string> patterns) {
  if (path.ends_with(kUnfinishedCopySuffix) &&
      std::ranges::none_of(patterns, [](const std::string& pattern) { return pattern.find("COPYING") != std::string::npos; }))
    return true;
  while (!path.empty()) {
    const std::string_view level = path.substr(0, path.find('/'));
    path.remove_prefix(std::min(path.size(), level.size() + 1));
    if (!level.starts_with('_') && !level.starts_with('.')) continue;
    const std::string name(level);
    const bool is_partition = name.front() == '_' && !path.empty() && name.find('=') != std::string::npos;
    if (is_partition || !(is_parquet || is_engine_name(name, path))) continue;
    const auto spells_out = [&](const std::string& pattern) {
      return (pattern.starts_with(name.front()) || pattern.ends_with(".crc")) && matches_name(pattern.c_str(), name);
    };
    if (std::ranges::none_of(patterns, spells_out)) return true;
  }
  return false;
}

std::string LoggedTable::problem() const {
  return fmt::format("{} is a table of {}, whose files can hold replaced and deleted rows; export it with a query engine",
                     directory.empty() ? "./" : directory, format);
}

std::string LoggedTable::cure() const {
  return fmt::format("To read all its files regardless, add \"{}**\" to `exclude`.", log);
}

std::optional<LoggedTable> find_logged_table(std::string_view path, const ListNames& list) {
  for (std::size_t start = 0, previous = 0;; previous = start, start = path.find('/', start) + 1) {
    const std::string directory(path.substr(0, start));
    const std::string_view below = path.substr(start);
    if (below.starts_with("_delta_log/")) return std::nullopt;
    // A partition is no table's root, and there can be very many.
    if (directory.find('=', previous) == std::string::npos) {
      if (!list(directory + "_delta_log/").empty()) return LoggedTable{"Delta Lake", directory, directory + "_delta_log/"};
      if (!list(directory + ".hoodie/").empty()) return LoggedTable{"Apache Hudi", directory, directory + ".hoodie/"};
    }
    if (below.starts_with("data/") && std::ranges::any_of(list(directory + "metadata/"), is_iceberg_metadata))
      return LoggedTable{"Apache Iceberg", directory, directory + "metadata/"};
    if (below.find('/') == std::string_view::npos) return std::nullopt;
  }
}

}  // namespace sluice::parquet
