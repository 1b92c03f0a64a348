// SPDX-License-Identifier: Apache-2.0
#include "rotation/copy_detector.hpp"

#include <algorithm>

namespace sluice::file_source {
namespace {

// A directory listing that races with a rotation can miss a file, so entries outlive the scan that made them.
constexpr std::uint64_t kRememberedScans = 3;

}  // namespace

bool CopyDetector::is_plausible(const FoundFile& file, TrackedFile& original) {
  if (original.content().is_compressed() || original.state() != TrackedFile::State::kReadable) return false;
  if (!file.content.is_compressed() && (!original.position().was_active || original.name().numbered)) return false;
  // After copytruncate, logrotate dates the archive before the copy that it compresses.
  const std::string& path = file.content.path();
  if (file.content.is_compressed() && (!original.status().linked || path.substr(0, path.rfind('.')) == original.content().path()))
    return true;
  // An earlier generation with the same lines is not a copy. gzip keeps the modification time of its input.
  const std::int64_t original_since_ns = std::min(original.status().created_ns, original.status().modified_ns);
  return std::min(file.status.created_ns, file.status.modified_ns) >= original_since_ns;
}

bool CopyDetector::is_ignored(const FileStatus& file) {
  const auto copy = copies_.find(file.id);
  if (copy == copies_.end() || copy->second.status != file) return false;
  copy->second.scan = scan_;
  return copy->second.original->state() != TrackedFile::State::kRetired;
}

void CopyDetector::add_truncated(const TrackedFile& original) {
  if (!original.position().was_active || original.name().numbered) return;
  truncated_[original.position().family] = {original.head(), original.position().point.offset, scan_};
}

bool CopyDetector::was_delivered(FoundFile& file, std::uint64_t size) {
  const auto copy = copies_.find(file.status.id);
  if (copy != copies_.end() && copy->second.status == file.status) return size <= copy->second.original->position().point.offset;
  // The original was copied and truncated between two scans. Only its head is left to compare.
  const auto original = truncated_.find(file.name.family);
  if (original == truncated_.end() || !original->second.head.starts_with(file.content.read(0, kFingerprintBytes))) return false;
  return size < truncated_.extract(original).mapped().offset;
}

void CopyDetector::end_scan() {
  ++scan_;
  const auto is_stale = [&](const auto& entry) { return scan_ - entry.second.scan > kRememberedScans; };
  std::erase_if(copies_, is_stale);
  std::erase_if(truncated_, is_stale);
}

}  // namespace sluice::file_source
