// SPDX-License-Identifier: Apache-2.0
#include "open_files.hpp"

#include <algorithm>

namespace sluice::file_source {
namespace {

constexpr std::int64_t kNeverClose = INT64_MAX;

std::int64_t keep_open_priority(const TrackedFile& file) {
  if (!file.status().linked && file.has_undelivered_data()) return kNeverClose;
  return file.status().modified_ns;
}

}  // namespace

void OpenFiles::add(const TrackedFilePtr& file, const Now& now) {
  if (!file->content().is_open()) return;
  if (std::find(files_.begin(), files_.end(), file) == files_.end()) files_.push_back(file);
  close_surplus(now);
}

void OpenFiles::resize(std::size_t count, const Now& now) {
  share_.want(std::min(count, limit_));
  close_surplus(now);
}

void OpenFiles::close_surplus(const Now& now) {
  const std::size_t allowed = std::min(limit_, share_.keep(std::min(files_.size(), limit_)));
  while (files_.size() > allowed) {
    const auto oldest = std::min_element(files_.begin(), files_.end(), [](const TrackedFilePtr& a, const TrackedFilePtr& b) {
      return keep_open_priority(*a) < keep_open_priority(*b);
    });
    TrackedFile& victim = **oldest;
    if (keep_open_priority(victim) == kNeverClose) return;
    victim.refresh(now);
    if (keep_open_priority(victim) == kNeverClose) continue;
    victim.content().close();
    std::swap(*oldest, files_.back());
    files_.pop_back();
  }
}

void OpenFiles::remove_closed() {
  std::erase_if(files_, [](const TrackedFilePtr& file) { return !file->content().is_open(); });
}

}  // namespace sluice::file_source
