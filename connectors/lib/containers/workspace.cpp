// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/workspace.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>

#include <sluice/outcome.hpp>

#include "connectors/lib/containers/container_error.hpp"

namespace sluice::containers {
namespace {

constexpr std::uint64_t kExpandedBytesFree = 256ULL << 20U;
constexpr std::uint64_t kExpansionRatioMax = 100;
constexpr std::size_t kWriteBytes = 256U << 10U;
constexpr std::size_t kPageBytes = 4096;
constexpr std::size_t kCachedPages = 512;

[[noreturn]] void fail_to_store(const std::string& directory) {
  throw ContainerError(fmt::format("cannot store its content in {}: {}", directory, std::generic_category().message(errno)),
                       "Set XDG_STATE_HOME to a directory with space for the unpacked files.");
}

void write_whole(const FileDescriptor& file, std::string_view bytes, const std::string& directory) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file.get(), bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) fail_to_store(directory);
    bytes.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
  }
}

}  // namespace

ExpansionLimit::ExpansionLimit(std::uint64_t container_bytes)
    : limit_(std::max(kExpandedBytesFree, container_bytes * kExpansionRatioMax)), left_(limit_) {}

void ExpansionLimit::take(std::uint64_t bytes) {
  if (bytes > left_) {
    throw ContainerError(fmt::format("it expands to more than {} MiB; the limit is {} times its size, or {} MiB if that is more",
                                     limit_ >> 20U, kExpansionRatioMax, kExpandedBytesFree >> 20U),
                         "If you trust the file, unpack it or save its sheets as CSV, and copy those files.");
  }
  left_ -= bytes;
}

void ScratchFile::append(std::string_view bytes) {
  pending_ += bytes;
  if (pending_.size() < kWriteBytes) return;
  if (!file_) {
    std::string name = directory_ + "/.scratch-XXXXXX";
    file_.reset(::mkostemp(name.data(), O_CLOEXEC));
    if (!file_ || ::unlink(name.c_str()) != 0) fail_to_store(directory_);
    cache_.resize(kCachedPages);
  }
  const std::size_t size = pending_.size() / kPageBytes * kPageBytes;
  write_whole(file_, std::string_view(pending_).substr(0, size), directory_);
  pending_.erase(0, size);
  stored_ += size;
}

void ScratchFile::read(std::uint64_t offset, std::size_t count, std::string& out) {
  while (count > 0 && offset < stored_) {
    const std::uint64_t number = offset / kPageBytes;
    Page& page = cache_[number % kCachedPages];
    if (page.number != number) {
      page.bytes.resize(kPageBytes);
      if (::pread(file_.get(), page.bytes.data(), kPageBytes, static_cast<off_t>(number * kPageBytes)) != std::ssize(page.bytes))
        fail_to_store(directory_);
      page.number = number;
    }
    const std::size_t size = std::min(count, kPageBytes - offset % kPageBytes);
    out.append(page.bytes, offset % kPageBytes, size);
    offset += size;
    count -= size;
  }
  if (count > 0) out.append(pending_, offset - stored_, count);
}

void UnpackedFile::HashDeleter::operator()(XXH3_state_s* state) const {
  XXH3_freeState(state);
}

UnpackedFile::UnpackedFile(const Workspace& space, std::string shown)
    : space_(space),
      shown_(std::move(shown)),
      partial_(space.directory + "/.partial"),
      file_(::open(partial_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600)),
      hash_(XXH3_createState()) {
  if (!file_) fail_to_store(space_.directory);
  if (!hash_) throw std::bad_alloc();
  XXH3_128bits_reset(hash_.get());
  XXH3_128bits_update(hash_.get(), shown_.c_str(), shown_.size() + 1);
}

void UnpackedFile::append(std::string_view bytes) {
  pending_ += bytes;
  if (pending_.size() >= kWriteBytes) flush();
}

void UnpackedFile::flush() {
  if (space_.stop.stop_requested()) throw CancelledError();
  XXH3_128bits_update(hash_.get(), pending_.data(), pending_.size());
  write_whole(file_, pending_, space_.directory);
  size_ += pending_.size();
  pending_.clear();
}

readers::SurveyInput UnpackedFile::finish(std::string_view extension) {
  flush();
  const XXH128_hash_t hash = XXH3_128bits_digest(hash_.get());
  std::string path = fmt::format("{}/{:016x}{:016x}{}", space_.directory, hash.high64, hash.low64, extension);
  // A later run trusts the name, so the content must survive a power failure.
  const bool exists = ::access(path.c_str(), F_OK) == 0;
  if (exists ? ::unlink(partial_.c_str()) != 0 : ::fdatasync(file_.get()) != 0 || ::rename(partial_.c_str(), path.c_str()) != 0)
    fail_to_store(space_.directory);
  return {.shown = shown_, .size = size_, .path = std::move(path), .is_unpacked = true};
}

}  // namespace sluice::containers
