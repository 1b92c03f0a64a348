// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/sync_probe.hpp"

#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <unistd.h>

#include <fmt/format.h>
#include <sluice/os/file_descriptor.hpp>

namespace sluice::app {

namespace {

constexpr std::size_t kSyncProbeWrites = 100;
constexpr std::size_t kSyncProbeBytes = 4096;

}  // namespace

Result<SyncLatency> measure_sync(const std::filesystem::path& directory) {
  std::string path = directory / ".sluice-doctor-XXXXXX";
  const FileDescriptor file(mkostemp(path.data(), O_CLOEXEC));
  if (!file) return fail(errno_error(errno, fmt::format("cannot create a file in {}", directory.string())));
  unlink(path.c_str());
  const std::string block(kSyncProbeBytes, 'x');
  std::vector<std::chrono::nanoseconds> spans;
  for (std::size_t i = 0; i < kSyncProbeWrites; ++i) {
    const auto start = std::chrono::steady_clock::now();
    const auto position = static_cast<off_t>(i * kSyncProbeBytes);
    if (pwrite(file.get(), block.data(), block.size(), position) != static_cast<ssize_t>(block.size()) || fdatasync(file.get()) != 0) {
      return fail(errno_error(errno, fmt::format("cannot write and sync in {}", directory.string())));
    }
    spans.push_back(std::chrono::steady_clock::now() - start);
  }
  std::ranges::sort(spans);
  return SyncLatency{.writes = spans.size(), .p50 = spans[spans.size() / 2], .p99 = spans[spans.size() * 99 / 100], .max = spans.back()};
}

}  // namespace sluice::app
