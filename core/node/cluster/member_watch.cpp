// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/member_watch.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/log/errc.hpp"
#include "core/node/errc.hpp"

namespace sluice::node {

Error wrong_clock_error(std::string_view member, std::chrono::microseconds offset) {
  return {Errc::kWrongClock, fmt::format("the clock of node '{}' is {} {} the cluster's time. Synchronize it, for example with NTP", member,
                                         describe_offset(offset), offset.count() > 0 ? "ahead of" : "behind")};
}

Error full_disk_error(std::string_view member, std::optional<std::uint64_t> free_bytes) {
  return {log::Errc::kStorageFull,
          fmt::format("the disk of node '{}' is full{}, so new records have one copy fewer. Free space there, or run `sluice topic "
                      "retention` or `sluice topic purge` on a node that has space",
                      member, free_bytes ? fmt::format(" ({:.1f} MiB free)", static_cast<double>(*free_bytes) / (1U << 20)) : "")};
}

MemberWatch::MemberWatch(const std::vector<std::string>& names) {
  members_.reserve(names.size());
  for (const std::string& name : names) members_.push_back({.name = name});
}

void MemberWatch::hear(std::size_t member, const Reading& reading, Clock::Monotonic now) {
  const std::lock_guard lock(mutex_);
  members_.at(member).last = reading;
  members_.at(member).heard_at = now;
}

std::optional<ClockBase> MemberWatch::median(Clock::Monotonic now) const {
  std::vector<ClockBase> bases;
  for (const Member& member : members_) {
    if (member.is_current(now)) bases.push_back(member.base());
  }
  if (2 * bases.size() <= members_.size()) return std::nullopt;
  std::ranges::sort(bases);
  // Of two middle clocks, prefer the one that continues the cluster's time. Otherwise take the earlier: a future date cannot be undone.
  const ClockBase earlier = bases[(bases.size() - 1) / 2];
  const ClockBase later = bases[bases.size() / 2];
  return agreed_ && std::chrono::abs(later - *agreed_) < std::chrono::abs(earlier - *agreed_) ? later : earlier;
}

MemberWatch::Review MemberWatch::review(Clock::Monotonic now) {
  const std::lock_guard lock(mutex_);
  Review out{.cluster_time = median(now)};
  if (out.cluster_time) agreed_ = out.cluster_time;
  for (Member& member : members_) {
    const bool was_wrong = std::exchange(member.shown, {}).wrong_clock;
    const std::optional<Clock::Monotonic> off_since = std::exchange(member.off_since, std::nullopt);
    if (!member.is_current(now)) continue;
    member.shown.free_bytes = member.last.free_bytes;
    const bool is_full = !member.last.has_space;
    if (!std::exchange(member.was_full, is_full) && is_full) out.warnings.push_back(full_disk_error(member.name, member.last.free_bytes));
    if (!out.cluster_time) continue;
    const ClockBase offset = member.base() - *out.cluster_time;
    member.shown.clock_offset = offset;
    if (std::chrono::abs(offset) <= kClockTolerance) continue;
    member.off_since = off_since.value_or(now);
    member.shown.wrong_clock = now - *member.off_since >= kWrongClockDelay;
    if (member.shown.wrong_clock && !was_wrong) out.warnings.push_back(wrong_clock_error(member.name, offset));
  }
  return out;
}

MemberReadings MemberWatch::readings(std::size_t member) const {
  const std::lock_guard lock(mutex_);
  return members_.at(member).shown;
}

}  // namespace sluice::node
