// SPDX-License-Identifier: Apache-2.0
#include "core/backup/manifest.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "core/node/errc.hpp"

namespace sluice::backup {
namespace {

constexpr const char* kManifestName = "manifest";
constexpr std::uint64_t kManifestBytesMax = 1ULL << 30;

// Covers the cluster id too, which has no other checksum.
std::string manifest_checksum_line(Bytes manifest, U128 cluster_id) {
  const std::string covered = fmt::format("{}{}", to_hex(cluster_id), as_text(manifest));
  return fmt::format("manifest = {}\n", to_hex(xxh3_128(as_bytes(covered))));
}

Result<std::string> manifest_line(storage::Storage& storage, const std::string& backup, std::string_view name) {
  SLUICE_TRY(const auto file, storage.open(fmt::format("{}/{}", backup, name), storage::OpenMode::kRead));
  SLUICE_TRY(const std::uint64_t size, file->size());
  return fmt::format("{} {}", name, size);
}

std::unexpected<Error> incomplete_backup(const std::string& backup, std::string_view name, std::string_view problem) {
  return fail(node::Errc::kDamagedDirectory, fmt::format("{}/{} {}; copy the backup again or use another one", backup, name, problem));
}

}  // namespace

Result<std::string> write_manifest(storage::Storage& storage, const std::string& backup, U128 cluster_id) {
  std::string text;
  SLUICE_TRY(const auto groups, storage.list(backup + "/groups"));
  for (const std::string& group : groups) {
    SLUICE_TRY(const auto names, storage.list(fmt::format("{}/groups/{}", backup, group)));
    for (const std::string& name : names) {
      SLUICE_TRY(const std::string line, manifest_line(storage, backup, fmt::format("groups/{}/{}", group, name)));
      text.append(line).push_back('\n');
    }
  }
  const std::string origin = backup + "/" + kOrigin;
  SLUICE_CHECK(storage.make_directories(origin));
  SLUICE_CHECK(storage::replace_file(storage, origin, kManifestName, as_bytes(text)));
  return manifest_checksum_line(as_bytes(text), cluster_id);
}

Result<void> check_manifest(storage::Storage& storage, const std::string& backup, U128 cluster_id) {
  SLUICE_TRY(const ByteVector format, storage::read_file(storage, fmt::format("{}/{}/format", backup, kOrigin), kManifestBytesMax));
  const std::string manifest_path = fmt::format("{}/{}", kOrigin, kManifestName);
  const auto manifest = storage::read_file(storage, fmt::format("{}/{}", backup, manifest_path), kManifestBytesMax);
  if (!manifest && !storage::is_absent(manifest.error())) return fail(manifest.error());
  if (!manifest) return as_text(format).contains("\nmanifest = ") ? incomplete_backup(backup, manifest_path, "is missing") : Result<void>();
  if (!as_text(format).contains(manifest_checksum_line(*manifest, cluster_id)))
    return incomplete_backup(backup, manifest_path, "or the file `format` beside it is corrupt");
  for (std::string_view rest = as_text(*manifest); !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const std::string_view name = line.substr(0, line.rfind(' '));
    const auto found = manifest_line(storage, backup, name);
    if (!found) return storage::is_absent(found.error()) ? incomplete_backup(backup, name, "is missing") : fail(found.error());
    if (*found != line) return incomplete_backup(backup, name, "was truncated or extended");
  }
  return {};
}

}  // namespace sluice::backup
