// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/input_files.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <system_error>

#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "runtime/app/commands/copy/advice.hpp"
#include "runtime/app/commands/copy/column_names.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

std::vector<std::string> glob_matches(const std::string& pattern) {
  glob_t found{};
  std::vector<std::string> matches;
  if (glob(pattern.c_str(), GLOB_BRACE, nullptr, &found) == 0) matches.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  globfree(&found);
  return matches;
}

// Adds the files that file_source finds for the pattern. `**` matches any number of directories that are neither hidden nor links.
void add_matching_files(const std::string& pattern, std::vector<std::string>& files) {
  std::error_code ignored;
  const std::size_t any_depth = pattern.find("/**/");
  if (any_depth == std::string::npos) {
    for (std::string& match : glob_matches(pattern)) {
      if (!fs::is_directory(match, ignored)) files.push_back(std::move(match));
    }
    return;
  }
  const std::string base = pattern.substr(0, any_depth);
  add_matching_files(base + pattern.substr(any_depth + 3), files);
  for (const std::string& child : glob_matches(base + "/*")) {
    if (fs::is_directory(fs::symlink_status(child, ignored))) add_matching_files(literal_pattern(child) + pattern.substr(any_depth), files);
  }
}

// Why a file that users often mistake for CSV cannot be read, or "".
std::string_view unsupported_content(const std::string& file) {
  std::string head(2048, '\0');
  std::ifstream(file, std::ios::binary).read(head.data(), static_cast<std::streamsize>(head.size()));
  if (file.ends_with(".xz") || file.ends_with(".bz2")) return "only gzip and zstd are supported; decompress it first";
  head.erase(0, head.find_first_not_of(" \t\r\n"));
  const bool is_page = head.starts_with("<!DOCTYPE html") || head.starts_with("<!doctype html") || head.starts_with("<html");
  // The source has better advice for a page that is named like a workbook.
  const bool is_expected = file.ends_with(".html") || file.ends_with(".htm") || has_excel_name(file);
  return is_page && !is_expected ? "it is a web page; download the raw file instead" : "";
}

Result<std::string> describe_input_file(const std::string& file) {
  struct stat facts{};
  if (stat(file.c_str(), &facts) != 0 || access(file.c_str(), R_OK) != 0) return fail(errno_error(errno, "cannot read " + file));
  if (!S_ISREG(facts.st_mode))
    return fail(Errc::kInvalidArgument, fmt::format("{} is not a regular file; write its content to a file first", file));
  if (const std::string_view cause = unsupported_content(file); !cause.empty())
    return fail(Errc::kInvalidArgument, fmt::format("cannot read {}: {}", in_command_terms(file), cause));
  return fmt::format("{} {} {} {}.{}\n", file, facts.st_ino, facts.st_size, facts.st_mtim.tv_sec, facts.st_mtim.tv_nsec);
}

// file_source skips such a file if it repeats the start of the other, as a log's rotated copy does. `files` is sorted.
Result<void> check_no_rotated_copies(const std::vector<std::string>& files) {
  for (auto file = files.begin(); file != files.end(); ++file) {
    for (auto other = std::next(file); other != files.end() && other->starts_with(*file); ++other) {
      std::string_view suffix = std::string_view(*other).substr(file->size());
      if (suffix.ends_with(".gz") || suffix.ends_with(".zst")) suffix = suffix.substr(0, suffix.rfind('.'));
      const bool is_numbered = suffix.find_first_of("._-") == 0 && suffix.find_first_not_of("0123456789._-:T") == std::string_view::npos;
      if (*other == *file || (!suffix.empty() && !is_numbered)) continue;
      return fail(
          Errc::kInvalidArgument,
          fmt::format("{} may be a copy of {}; select one of them, and add the other with --append if you need both", *other, *file));
    }
  }
  return {};
}

}  // namespace

std::string literal_pattern(std::string_view text) {
  std::string pattern;
  for (const char c : text) {
    if (std::string_view("*?[]{}\\").contains(c)) pattern += '\\';
    pattern += c;
  }
  return pattern;
}

std::string input_pattern(const std::string& path) {
  std::error_code ignored;
  if (fs::is_directory(path, ignored)) return literal_pattern(path) + "/**/*";
  fs::path existing = path;
  while (!fs::exists(existing, ignored) && existing.has_relative_path()) existing = existing.parent_path();
  const std::string pattern = literal_pattern(existing.string()) + path.substr(existing.string().size());
  return pattern.ends_with("/**") ? pattern + "/*" : pattern;
}

bool has_excel_name(const std::string& path) {
  return name_in_lower_case(fs::path(path).extension()).starts_with(".xls");
}

bool is_container_file(const std::string& file) {
  std::string head(8, '\0');
  std::ifstream(file, std::ios::binary).read(head.data(), std::ssize(head));
  const std::string_view signature = std::string_view(head).substr(0, 4);
  // The oldest workbooks start with a record of a few bytes, which announces a workbook or a sheet.
  const bool is_bare_xls = head[0] == 9 && head[3] == 0 && (head[6] == 0x05 || head[6] == 0x10);
  return signature == "PK\x03\x04" || signature == "PK\x05\x06" || signature == "PK\x07\x08" || signature == "\xD0\xCF\x11\xE0" ||
         is_bare_xls;
}

Result<void> check_not_a_workbook(const std::string& destination) {
  std::error_code ignored;
  const bool is_workbook = has_excel_name(destination) || name_in_lower_case(fs::path(destination).extension()) == ".ods";
  if (!is_workbook || fs::is_directory(destination, ignored)) return {};
  return fail(Errc::kInvalidArgument, "Excel and OpenDocument workbooks cannot be written; export to a .csv file with --spreadsheet");
}

Result<std::string> listing_digest(const std::vector<std::string>& paths, bool checks) {
  std::vector<std::string> files;
  for (const std::string& path : paths) add_matching_files(input_pattern(path), files);
  std::string description;
  for (const std::string& file : files) {
    const Result<std::string> line = describe_input_file(file);
    if (!line && checks) return fail(line.error());
    description += line.value_or(file);
  }
  return fmt::format("{:016x}", xxh3_64(as_bytes(description)));
}

Result<std::string> input_digest(const std::vector<std::string>& paths) {
  std::vector<std::string> files;
  for (const std::string& path : paths) {
    const std::size_t before = files.size();
    add_matching_files(input_pattern(path), files);
    if (files.size() == before) return fail(Errc::kNotFound, fmt::format("no file found at {}", path));
  }
  std::ranges::sort(files);
  SLUICE_CHECK(check_no_rotated_copies(files));
  std::string description;
  for (const std::string& file : files) {
    SLUICE_TRY(const std::string line, describe_input_file(file));
    description += line;
  }
  return fmt::format("{:016x}", xxh3_64(as_bytes(description)));
}

}  // namespace sluice::app
