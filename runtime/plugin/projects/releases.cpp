// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/projects/releases.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <set>
#include <system_error>

#include <fmt/format.h>

#include "runtime/base/files.hpp"
#include "runtime/plugin/inspection/plugin_file.hpp"

namespace sluice::plugin {

namespace fs = std::filesystem;

namespace {

constexpr const char* kReleasesDirectory = ".releases";
constexpr const char* kReleaseHoldFile = ".in-use";

// 0 if the entry is not a release.
std::uint64_t release_number(const fs::path& entry) {
  const std::string name = entry.filename().string();
  std::uint64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return std::to_string(number) == name ? number : 0;
}

std::set<std::uint64_t> linked_releases(const fs::path& place) {
  std::set<std::uint64_t> linked;
  for (const fs::path& entry : sorted_entries(place)) {
    const fs::path file = pinned_to_release(entry / kReleaseHoldFile);
    if (is_in_release(file)) linked.insert(release_number(file.parent_path()));
  }
  return linked;
}

// A release that cannot be deleted stays until the next install.
void delete_unused_releases(const fs::path& releases, const std::set<std::uint64_t>& kept) {
  for (const fs::path& release : sorted_entries(releases)) {
    if (release_number(release) == 0 || kept.contains(release_number(release))) continue;
    const FileDescriptor hold(::open((release / kReleaseHoldFile).c_str(), O_RDWR | O_CLOEXEC));
    std::error_code ignored;
    if (hold ? ::flock(hold.get(), LOCK_EX | LOCK_NB) == 0 : errno == ENOENT) fs::remove_all(release, ignored);
  }
}

}  // namespace

bool is_in_release(const fs::path& file) {
  return file.parent_path().parent_path().filename() == kReleasesDirectory && release_number(file.parent_path()) != 0;
}

fs::path pinned_to_release(const fs::path& file) {
  std::error_code error;
  const fs::path target = fs::canonical(file, error);
  return !error && is_in_release(target) ? target : file;
}

FileDescriptor hold_release(const fs::path& file) {
  if (!is_in_release(file)) return {};
  FileDescriptor hold(::open((file.parent_path() / kReleaseHoldFile).c_str(), O_RDONLY | O_CLOEXEC));
  if (hold && ::flock(hold.get(), LOCK_SH | LOCK_NB) != 0) hold.reset();
  return hold;
}

Result<NewRelease> NewRelease::begin(const fs::path& place, const std::function<void()>& on_wait) {
  const auto unwritable = [&](int code) {
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("cannot install into {}: {}; run the command as root, or choose another directory with --plugin-path",
                            place.string(), std::generic_category().message(code)));
  };
  std::error_code error;
  fs::create_directories(place / kReleasesDirectory, error);
  if (error) return unwritable(error.value());
  const fs::path releases = fs::canonical(place, error) / kReleasesDirectory;
  if (error) return unwritable(error.value());
  FileDescriptor lock(::open((releases / "lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!lock) return unwritable(errno);
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    on_wait();
    if (::flock(lock.get(), LOCK_EX) != 0) return unwritable(errno);
  }
  // The directory of a killed install is not reused, because its compiler or pip may still write there.
  std::uint64_t newest = 0;
  for (const fs::path& release : sorted_entries(releases)) newest = std::max(newest, release_number(release));
  fs::path directory = releases / std::to_string(newest + 1);
  if (::mkdir(directory.c_str(), 0755) != 0) return unwritable(errno);
  return NewRelease(std::move(lock), std::move(directory));
}

NewRelease::~NewRelease() {
  std::error_code ignored;
  if (lock_ && !published_) fs::remove_all(directory_, ignored);
}

Result<void> NewRelease::publish(const std::vector<std::string>& plugins) {
  const fs::path releases = directory_.parent_path();
  const fs::path place = releases.parent_path();
  std::error_code ignored;
  for (const std::string& plugin : plugins) {
    if (!fs::exists(place / plugin, ignored) || fs::is_symlink(place / plugin, ignored)) continue;
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("{} exists, and `sluice plugin install` did not create it; move it out of the plugin directory first",
                            (place / plugin).string()));
  }
  // The replaced release stays until the next install: a reload may have chosen it, and not hold it yet.
  std::set<std::uint64_t> kept = linked_releases(place);
  kept.insert(release_number(directory_));
  SLUICE_CHECK(files::write_atomically(directory_ / kReleaseHoldFile, ""));
  if (::syncfs(lock_.get()) != 0) return fail(errno_error(errno, "syncing " + directory_.string()));
  const fs::path link = directory_ / ".link";
  for (const std::string& plugin : plugins) {
    if (::symlink(directory_.lexically_relative(place).c_str(), link.c_str()) != 0 || ::rename(link.c_str(), (place / plugin).c_str()) != 0)
      return fail(errno_error(errno, "creating the link " + (place / plugin).string()));
    published_ = true;
  }
  const FileDescriptor parent(::open(place.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!parent || ::fsync(parent.get()) != 0) return fail(errno_error(errno, "syncing " + place.string()));
  delete_unused_releases(releases, kept);
  return {};
}

}  // namespace sluice::plugin
