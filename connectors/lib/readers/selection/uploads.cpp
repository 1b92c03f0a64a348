// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/selection/uploads.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::readers {
namespace {

constexpr std::string_view kOfficeLockPrefix = "~$";
constexpr auto kUploadSuffixes =
    std::to_array<std::string_view>({".part", ".partial", ".filepart", ".crdownload", ".opdownload", ".download", ".temp", ".upload",
                                     ".uploading", ".inprogress", ".incomplete", "._copying_"});

}  // namespace

bool has_temporary_name(const std::string& path) {
  const std::string name = folded_name(without_directory(path));
  const std::string_view unnumbered = std::string_view(name).substr(0, name.find_last_not_of("0123456789") + 1);
  return name.starts_with(kOfficeLockPrefix) || unnumbered.ends_with(".tmp") || unnumbered.ends_with("~tmp") ||
         std::ranges::any_of(kUploadSuffixes, [&](std::string_view suffix) { return name.ends_with(suffix); });
}

bool is_unwanted_upload(const std::string& path, const std::vector<std::string>& patterns) {
  if (!has_temporary_name(path)) return false;
  const std::string name = without_directory(path);
  const auto asks_for_it = [&](const std::string& pattern) {
    return has_temporary_name(pattern) && ::fnmatch(without_directory(pattern).c_str(), name.c_str(), 0) == 0;
  };
  return std::ranges::none_of(patterns, asks_for_it);
}

SurveyInput as_skipped_upload(const std::string& path) {
  SurveyInput input;
  input.shown = path;
  input.unreadable = without_directory(path).starts_with(kOfficeLockPrefix) ? "it is Excel's lock file" : "it is an unfinished upload";
  return input;
}

bool is_skipped_upload(const SurveyInput& input) {
  return !input.unreadable.empty() && has_temporary_name(input.shown);
}

}  // namespace sluice::readers
