// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/directory_watch.hpp"

#include <sys/stat.h>

#include <fmt/format.h>

#include "runtime/config/referenced_files.hpp"

namespace sluice::app {

bool DirectoryWatch::poll() {
  const Listing previous = std::exchange(latest_, scan());
  if (latest_ != previous || latest_ == reported_) return false;
  reported_ = latest_;
  return true;
}

DirectoryWatch::Listing DirectoryWatch::scan() const {
  Listing listing;
  for (const std::filesystem::path& path : paths_) listing.merge(scan(path));
  return listing;
}

DirectoryWatch::Listing DirectoryWatch::scan(const std::filesystem::path& directory) {
  Listing listing;
  std::error_code error;
  if (std::filesystem::is_regular_file(directory, error)) return {{directory.string(), config::file_version(directory)}};
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    if (name.starts_with('.') || !name.ends_with(".toml")) continue;
    struct stat file{};
    const bool exists = ::stat(entry->path().c_str(), &file) == 0;
    listing[entry->path().string()] =
        exists ? fmt::format("{} {} {} {}", file.st_ino, file.st_size, file.st_ctim.tv_sec, file.st_ctim.tv_nsec) : "";
  }
  if (error) listing[directory.string()] = error.message();
  return listing;
}

}  // namespace sluice::app
