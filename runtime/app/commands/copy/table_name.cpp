// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/table_name.hpp"

#include <algorithm>
#include <cctype>

#include <fmt/format.h>

#include <sluice/utf8.hpp>

#include "core/base/checksum.hpp"
#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/input_files.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

using AddressKind = CopyAddress::Kind;

constexpr std::size_t kCopyTableBytesMax = 63;

std::string without_extensions(std::string name, std::initializer_list<std::string_view> extensions) {
  for (const std::string_view extension : extensions) {
    const auto is_same = [](char lower, unsigned char any) { return lower == std::tolower(any); };
    if (name.size() > extension.size() && std::ranges::equal(extension, name.substr(name.size() - extension.size()), is_same))
      name.resize(name.size() - extension.size());
  }
  return name;
}

// The name of the file or directory, or the text before a pattern's first wildcard: `orders-*.csv` and `orders/*.csv` give `orders`.
std::string default_table_name(const CopyAddress& source) {
  // The parameters may select a table in the path's database.
  if (source.is_plugin() && !source.url.parameters.empty()) return "";
  std::error_code ignored;
  const bool is_local = source.kind == AddressKind::kLocal;
  const std::string& text = is_local ? source.shown : source.is_plugin() ? source.database : source.path;
  const std::size_t wildcard =
      source.is_spooled || (is_local && fs::exists(source.path, ignored)) ? std::string::npos : text.find_first_of(kCopyWildcards);
  if (source.is_plugin() && wildcard == std::string::npos) return text.contains(',') ? "" : fs::path(text).filename().string();
  if (wildcard == std::string::npos) {
    const std::string name = fs::path(source.path).filename().string();
    // Text that is named .xls keeps the table that it had before such workbooks could be read. A bucket's workbooks are not read.
    const bool is_text = name_in_lower_case(name).ends_with(".xls") &&
                         (!is_local || (fs::is_regular_file(source.path, ignored) && !is_container_file(source.path)));
    return is_text ? name : without_input_extension(name);
  }
  const std::size_t last = text.substr(0, wildcard).find_last_not_of("/-_. ");
  return last == std::string::npos ? "" : without_data_extension(fs::path(text.substr(0, last + 1)).filename().string());
}

// Changes only a name that the destination would refuse.
std::string possible_table_name(std::string name, const CopyAddress& destination) {
  const bool has_template = name.contains('{') || destination.is_declared();
  for (char& c : name) {
    if ((has_template && (c == '{' || c == '}')) || (c == '.' && destination.kind == AddressKind::kPostgres)) c = '_';
  }
  if (name.starts_with("sluice_")) name.insert(0, 1, '_');
  if (name.size() <= kCopyTableBytesMax) return name;
  const std::string checksum = fmt::format("_{:08x}", static_cast<std::uint32_t>(xxh3_64(as_bytes(name))));
  name.resize(kCopyTableBytesMax - checksum.size());
  while (!is_utf8(name)) name.pop_back();
  return name + checksum;
}

}  // namespace

std::string without_data_extension(std::string name) {
  return without_extensions(std::move(name),
                            {".gz", ".zst", ".csv", ".tsv", ".psv", ".txt", ".json", ".jsonl", ".ndjson", ".parquet", ".avro"});
}

std::string without_input_extension(std::string name) {
  return without_data_extension(without_extensions(std::move(name), {".zip", ".xlsx", ".xlsm", ".xls"}));
}

std::string input_table_name(std::string name, const CopyJob& job) {
  if (job.options.snake_case) name = snake_case_name(name);
  name.erase(name.find_last_not_of(' ') + 1);
  std::ranges::replace_if(name, [](unsigned char c) { return c == '/' || c < ' '; }, '_');
  if (name.starts_with('.')) name.front() = '_';
  return possible_table_name(name.empty() || name == "_sluice" ? "table" : name, job.destination);
}

Result<void> check_table_is_named(const CopyJob& job) {
  if (!job.input.lacks_name) return {};
  if (job.source.is_plugin()) return fail(Errc::kInvalidArgument, fmt::format("name the one table for {} with --table", job.source.shown));
  return fail(Errc::kInvalidArgument, job.options.tables.size() <= 1 ? "these files are copied into one table; name it with --table"
                                                                     : "files are copied into one table; pass --table once");
}

Result<void> choose_copy_table(CopyJob& job) {
  const std::vector<std::string>& given = job.options.tables;
  if (given.size() == 1) {
    job.table = given.front();
    if (const std::size_t dot = job.table.find('.'); dot != std::string::npos && job.destination.kind == AddressKind::kPostgres) {
      job.schema = job.table.substr(0, dot);
      job.table.erase(0, dot + 1);
    }
  } else if (given.empty() && job.source.path == "/dev/stdin" && job.destination.is_database()) {
    return fail(Errc::kInvalidArgument, fmt::format("name the table for {} with --table", job.source.shown));
  } else if (given.empty() && job.paths.size() <= 1) {
    const std::string name = default_table_name(job.source);
    job.table = possible_table_name(job.options.snake_case ? snake_case_name(name) : name, job.destination);
  }
  job.input.lacks_name = job.table.empty();
  if (job.input.lacks_name) {
    job.table = "input";
    return job.reads_files_once() && job.options.save.empty() && given.size() != 1 ? Result<void>() : check_table_is_named(job);
  }
  if (job.destination.is_declared() && job.table.find_first_of("{}") != std::string::npos)
    return fail(Errc::kInvalidArgument, fmt::format("`{}` cannot name a table; pass --table without braces", job.table));
  if (job.table.size() > kCopyTableBytesMax || job.table.find_first_of("{/") != std::string::npos || job.table.starts_with("sluice_")) {
    return fail(Errc::kInvalidArgument, fmt::format("`{}` cannot name a table; pass --table with at most {} bytes, without {{ and /, that "
                                                    "do not start with sluice_",
                                                    job.table, kCopyTableBytesMax));
  }
  return {};
}

}  // namespace sluice::app
