// SPDX-License-Identifier: Apache-2.0
// Compares the system clock with the newest entry of each log.
#include <algorithm>

#include <fmt/format.h>

#include "core/log/format/frontier.hpp"
#include "core/log/format/segment_page.hpp"
#include "core/log/read/segment_reader.hpp"
#include "core/node/clock/future_dates.hpp"
#include "core/node/clock/node_clock.hpp"
#include "core/node/disk/data_directory.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/app/commands/offline/doctor_findings.hpp"

namespace sluice::app {
namespace {

// Reads the newest segment from its durable watermark on, so it is quick and works beside a running daemon.
Result<TimestampUs> newest_timestamp(storage::Storage& storage, const std::string& directory) {
  SLUICE_TRY(const auto names, storage.list(directory));
  Op segment;
  for (const std::string& name : names) segment = std::max(segment, log::parse_segment_name(name, ".log").value_or(Op(0)));
  SLUICE_TRY(const auto file, storage.open(directory + "/" + log::segment_name(segment), storage::OpenMode::kRead));
  SLUICE_TRY(const log::SegmentSlots slots, log::read_slots(*file, segment));
  if (!slots.newest) return TimestampUs(0);
  SLUICE_TRY(const std::uint64_t size, file->size());
  TimestampUs newest = slots.newest->durable.head.last_timestamp;
  log::SegmentReader reader(*file, std::min(slots.newest->durable.position, size), size);
  while (reader.next() == log::SegmentReader::What::kEntry) newest = std::max(newest, reader.entry().header().base_timestamp);
  return newest;
}

}  // namespace

void check_clock(Findings& out, const std::filesystem::path& data_dir) {
  storage::Storage& storage = storage::posix_storage();
  const auto names = storage.list((data_dir / "groups").string());
  if (!names) return;
  std::size_t checked = 0;
  std::size_t ahead = 0;
  std::chrono::microseconds furthest{0};
  for (const std::string& name : *names) {
    const auto group = node::parse_group_directory(name);
    if (!group || group->group == kMetadataGroup) continue;
    // Recovery and `sluice log verify` report logs that cannot be read.
    const auto newest = newest_timestamp(storage, node::group_path(data_dir.string(), *group));
    if (!newest) continue;
    ++checked;
    const TimestampUs now = system_clock().wall();
    if (*newest <= now + node::kClockTolerance.count()) continue;
    ++ahead;
    furthest = std::max(furthest, std::chrono::microseconds(*newest - now));
  }
  if (checked == 0) return;
  if (ahead == 0) return out.push_back({"clock", Verdict::kOk, fmt::format("no future dates in {} partition(s)", checked)});
  out.push_back({"clock", Verdict::kWarning, node::future_dates_error(fmt::format("{} partition(s)", ahead), furthest).message(),
                 "The daemon's log and the metric sluice_partition_clock_behind_seconds name the partitions."});
}

}  // namespace sluice::app
