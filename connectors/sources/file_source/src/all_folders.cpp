// SPDX-License-Identifier: Apache-2.0
#include "all_folders.hpp"

#include <algorithm>
#include <utility>

namespace sluice::file_source {
namespace {

constexpr std::uint64_t kLookAtAllIntervalNs = 1'000'000'000;

std::vector<std::string> with_longer_names(std::vector<std::string> patterns) {
  for (std::string& pattern : patterns) {
    if (!pattern.ends_with('*')) pattern += '*';
  }
  return patterns;
}

}  // namespace

AllFolders::AllFolders(std::vector<std::string> paths, const std::vector<std::string>& exclude, const readers::Options& reading,
                       const Context& context)
    : context_(context), patterns_(paths, exclude, reading), rotated_(with_longer_names(std::move(paths)), exclude, reading) {}

AllFolders::Homes AllFolders::homes_in(const Listing& listing) {
  // By whether links lead to it, then by name.
  std::map<FileId, std::pair<bool, std::string>> best;
  const auto consider = [&](const FileId& id, const std::string& path) {
    const std::pair home(!is_free_of_links(path), directory_of(path));
    const auto [known, added] = best.emplace(id, home);
    if (!added) known->second = std::min(known->second, home);
  };
  for (const auto& [id, path] : listing.other_names) {
    consider(id, path);
    consider(id, listing.files.at(id).path);
  }
  Homes homes;
  for (const auto& [id, home] : best) homes.emplace(id, home.second);
  return homes;
}

void AllFolders::look() {
  next_look_ns_ = context_.monotonic_ns() + kLookAtAllIntervalNs;
  listing_ = patterns_.list();
  homes_ = homes_in(listing_);
}

std::set<std::string> AllFolders::with_files() {
  std::set<std::string> folders;
  const auto add = [&](const Listing& listing, const Homes& homes) {
    for (const auto& [id, file] : listing.files) {
      const auto home = homes.find(id);
      folders.insert(home == homes.end() ? directory_of(file.path) : home->second);
    }
  };
  look();
  add(listing_, homes_);
  const Listing rotated = rotated_.list();
  add(rotated, homes_in(rotated));
  return folders;
}

bool AllFolders::reads(const FileId& id, const std::string& path) {
  const bool is_new = !listing_.files.contains(id);
  if (context_.monotonic_ns() >= next_look_ns_ || (is_new && may_have_other_names(path))) look();
  const auto home = homes_.find(id);
  return home == homes_.end() || home->second == directory_of(path);
}

}  // namespace sluice::file_source
