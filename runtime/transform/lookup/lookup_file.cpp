// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/lookup/lookup_file.hpp"

#include <fmt/format.h>
#include <sys/stat.h>

#include <fstream>
#include <utility>

namespace sluice::transform {
namespace {

constexpr std::chrono::seconds kLookupCheckInterval{1};

}  // namespace

LookupFile::LookupFile(std::filesystem::path path, LookupTable::Layout layout, std::uint64_t bytes_max)
    : path_(std::move(path)), layout_(std::move(layout)), bytes_max_(bytes_max), loaded_(version()), seen_(loaded_), table_(read()) {}

void LookupFile::refresh(Time now) {
  if (now < next_check_) return;
  next_check_ = now + kLookupCheckInterval;
  const Version current = version();
  const bool same_as_last_check = std::exchange(seen_, current) == current;
  if (current == loaded_ && table_) return;
  // A missing file has no age, and the clock of a file server may be ahead.
  const bool old_enough = current != Version() && current.changed_at + kLookupCheckInterval <= std::chrono::system_clock::now();
  if (!old_enough && !same_as_last_check) return;
  auto table = read();
  if (version() != current) return;
  table_ = std::move(table);
  loaded_ = current;
}

LookupFile::Version LookupFile::version() const {
  struct stat status{};
  if (::stat(path_.c_str(), &status) != 0) return {};
  // Unlike the modification time, the change time cannot be preserved by a copy.
  const auto changed = std::chrono::seconds(status.st_ctim.tv_sec) + std::chrono::nanoseconds(status.st_ctim.tv_nsec);
  return {{static_cast<std::int64_t>(status.st_dev), static_cast<std::int64_t>(status.st_ino), status.st_size, status.st_mtim.tv_nsec},
          std::chrono::system_clock::time_point(changed)};
}

Result<LookupTable> LookupFile::read() const {
  const auto unusable = [&](std::string_view why) { return fail(Errc::kDecode, fmt::format("{}: {}", path_.string(), why)); };
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path_, error);
  if (error) return unusable("cannot read the file: " + error.message());
  if (size > bytes_max_) return unusable(fmt::format("the file has {} bytes; `max_size` is {}", size, bytes_max_));
  std::string bytes(size, '\0');
  if (!std::ifstream(path_, std::ios::binary).read(bytes.data(), static_cast<std::streamsize>(size)))
    return unusable("cannot read the file; check its permissions");
  auto table = LookupTable::read(bytes, layout_);
  if (!table) return unusable(table.error().message());
  return table;
}

}  // namespace sluice::transform
