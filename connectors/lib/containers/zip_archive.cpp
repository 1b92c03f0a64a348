// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/zip_archive.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <zip.h>

#include <algorithm>
#include <utility>

#include <sluice/outcome.hpp>

#include "connectors/lib/containers/container_error.hpp"
#include "connectors/lib/readers/csv_types.hpp"

namespace sluice::containers {
namespace {

// As many files as file_source tracks.
constexpr zip_int64_t kZipMembersMax = 30'000;
constexpr std::size_t kZipChunkBytes = 128U << 10U;
constexpr const char* kUnpackYourself = "Unpack it with another program, and copy the files.";

zip* open_archive(const std::string& path) {
  int code = 0;
  if (zip* const archive = zip_open(path.c_str(), ZIP_RDONLY, &code)) return archive;
  if (code == ZIP_ER_NOZIP || code == ZIP_ER_INCONS)
    throw ContainerError("it is truncated or corrupt, because its ZIP directory is missing");
  zip_error_t error;
  zip_error_init_with_code(&error, code);
  const std::string cause = zip_error_strerror(&error);
  zip_error_fini(&error);
  throw ContainerError(cause, kUnpackYourself);
}

}  // namespace

void ZipArchive::Closer::operator()(zip* archive) const {
  zip_discard(archive);
}

ZipArchive::ZipArchive(const std::string& path, Workspace& space) : stop_(space.stop), archive_(open_archive(path)) {
  const zip_int64_t count = zip_get_num_entries(archive_.get(), 0);
  if (count > kZipMembersMax)
    throw ContainerError(fmt::format("it has {} members, and the limit is {}", count, kZipMembersMax), kUnpackYourself);
  for (zip_uint64_t index = 0; std::cmp_less(index, count); ++index) {
    zip_stat_t facts;
    zip_uint8_t system = 0;
    zip_uint32_t attributes = 0;
    if (zip_stat_index(archive_.get(), index, 0, &facts) != 0 ||
        zip_file_get_external_attributes(archive_.get(), index, 0, &system, &attributes) != 0)
      throw ContainerError(zip_strerror(archive_.get()));
    space.inflated.take(facts.size);
    std::string name = facts.name;
    std::ranges::replace(name, '\\', '/');
    name.erase(0, name.find_first_not_of('/'));
    if (name.empty() || name.ends_with('/')) continue;
    folded_.emplace(readers::folded_name(name), members_.size());
    members_.push_back({std::move(name), index, facts.size, system == ZIP_OPSYS_UNIX && S_ISLNK(attributes >> 16U)});
  }
}

const ZipArchive::Member* ZipArchive::find(const std::string& name) const {
  const auto found = folded_.find(readers::folded_name(name));
  return found == folded_.end() ? nullptr : &members_[found->second];
}

void ZipArchive::read(const Member& member, const std::function<void(std::string_view)>& receive) {
  const std::unique_ptr<zip_file_t, decltype(&zip_fclose)> file(zip_fopen_index(archive_.get(), member.index, 0), zip_fclose);
  if (!file) {
    const bool is_encrypted = zip_error_code_zip(zip_get_error(archive_.get())) == ZIP_ER_NOPASSWD;
    throw ContainerError(fmt::format("{}: {}", member.name, is_encrypted ? "it needs a password" : zip_strerror(archive_.get())),
                         kUnpackYourself);
  }
  std::string chunk(std::min<std::uint64_t>(kZipChunkBytes, member.size + 1), '\0');
  for (std::uint64_t total = 0;;) {
    if (stop_.stop_requested()) throw CancelledError();
    const zip_int64_t size = zip_fread(file.get(), chunk.data(), chunk.size());
    if (size < 0) throw ContainerError(fmt::format("{} is corrupt: {}", member.name, zip_file_strerror(file.get())));
    total += static_cast<std::uint64_t>(size);
    if (size == 0 ? total < member.size : total > member.size)
      throw ContainerError(fmt::format("{} is corrupt: it does not have its declared {} bytes", member.name, member.size));
    if (size == 0) return;
    receive({chunk.data(), static_cast<std::size_t>(size)});
  }
}

}  // namespace sluice::containers
