// SPDX-License-Identifier: Apache-2.0
#include "core/log/errc.hpp"

#include <algorithm>
#include <array>

namespace sluice::log {
namespace {

constexpr std::array<ErrorInfo, 25> kLogErrors{{
    {"log.refused", ErrorKind::kCorrupt,
     "Recovery of this log failed at an earlier start; the file `refused` in its directory gives the reason. The data is unchanged. Fix "
     "the cause and delete that file, or run `sluice log repair`."},
    {"log.survivor_past_damage", ErrorKind::kCorrupt,
     "Corrupt bytes are followed by a valid entry, so this is not a torn write and acknowledged records may be affected. The data is "
     "unchanged. Restore a backup or run `sluice log repair`."},
    {"log.unverified_residue", ErrorKind::kCorrupt,
     "Unreadable bytes follow the last valid entry, and the search for records among them reached its limit. The data is unchanged. "
     "Restore a backup or run `sluice log repair`."},
    {"log.damaged_segment", ErrorKind::kCorrupt,
     "A completed segment or a segment header is corrupt. Check the device and restore the file from a backup."},
    {"log.hole", ErrorKind::kCorrupt, "Entries or segments are missing from the log. Restore the missing files from a backup."},
    {"log.empty_non_tail_segment", ErrorKind::kCorrupt, "A segment other than the newest one is empty. Restore the file from a backup."},
    {"log.foreign_segment", ErrorKind::kCorrupt,
     "A file belongs to another partition, or its name does not match its contents. Replace it with the correct file."},
    {"log.damaged_checkpoint", ErrorKind::kCorrupt, "The checkpoint file is corrupt. Restore it from a backup."},
    {"log.checkpoint_past_head", ErrorKind::kCorrupt,
     "The log ends before its checkpoint, so its newest entries are lost. Restore a backup or run `sluice log repair`."},
    {"log.fsynced_log_loss", ErrorKind::kCorrupt,
     "Synced data is missing or corrupt: the device lost it, or the file was truncated. Check the device and restore the file from a "
     "backup."},
    {"log.fsynced_rebuild_shortfall", ErrorKind::kCorrupt,
     "A segment has lost synced data, and its index does not match it. Restore both files from a backup."},
    {"log.newer_format", ErrorKind::kGiveUp, "The files were written by a newer release. Run that release."},
    {"log.older_format", ErrorKind::kGiveUp,
     "The files have an early format that this release cannot read. Export the records with the release that wrote them and produce them "
     "again."},
    {"log.damaged_entry", ErrorKind::kCorrupt,
     "A stored entry is corrupt. The message names the segment and the byte position. Inspect it with `sluice log dump`."},
    {"log.scrub_damage", ErrorKind::kCorrupt,
     "The background check found corruption in a completed segment. Only the records in the corrupt range are unreadable, and a sink stops "
     "there. Check the device "
     "and save a copy of the segment. Stop the daemon and run `sluice log verify` to see the extent. Then restore the file from a backup "
     "that was made after the segment was closed, "
     "or let retention delete it. As a last resort, `sluice log repair` truncates the log at the corruption and quarantines all later "
     "data."},
    {"log.out_of_range", ErrorKind::kInvalidInput,
     "The requested offset is before the oldest retained record. The error gives the earliest available offset."},
    {"log.fenced", ErrorKind::kGiveUp,
     "A write or sync failed, so this log accepts no more writes. Check the device, then restart the daemon."},
    {"log.storage_full", ErrorKind::kRetry,
     "The file system is full and writes are paused. No data is lost. Free some space; writing resumes automatically. Records are rejected "
     "below 64 MiB. Below 16 MiB, so are commits, source positions and new topics. Writes resume at 80 MiB, or at 96 MiB after the second "
     "limit. Under 1 GiB, the limits are 1/16 and 1/64 of the file system. On a completely full disk, writes in progress wait, and a purge "
     "can fail."},
    {"log.stopped", ErrorKind::kGiveUp, "The log is closed."},
    {"log.out_of_sequence", ErrorKind::kConflict,
     "The entry does not follow the log's last entry, or a conflicting operation is in progress."},
    {"log.not_repairable", ErrorKind::kGiveUp,
     "The log cannot be repaired without risking reused offsets or lost state. Restore the files from a backup, or delete the topic."},
    {"log.clock_behind", ErrorKind::kInvalidInput,
     "The system clock is behind the timestamp of the log's newest entry. Check the clock. Until it catches up, new entries get timestamps "
     "just after that entry, and seeking by time is inexact. Such records still expire, but a restart can reset their age. To get rid of "
     "future timestamps, stop the producers, let the sinks finish and recreate the topic; a purge is not enough. In a cluster, this "
     "happens only if a majority of the clocks is wrong."},
    {"log.truncated", ErrorKind::kConflict,
     "The uncommitted entry was discarded after a change of primary or during shutdown. Send it again."},
    {"log.committed", ErrorKind::kConflict, "The log cannot be truncated there, because committed entries would be lost."},
    {"log.unknown_entry", ErrorKind::kConflict, "The log has no entry, or a different entry, at the requested position."},
}};
constexpr std::size_t kRefusals = 13;

}  // namespace

const ErrorInfo& error_info(Errc code) {
  return kLogErrors.at(static_cast<std::size_t>(code));
}

bool is_refusal(const Error& error) {
  return std::any_of(kLogErrors.begin(), kLogErrors.begin() + kRefusals, [&](const ErrorInfo& info) { return info.name == error.code(); });
}

bool is_lasting_refusal(const Error& error) {
  return is_refusal(error) && !error.is(Errc::kNewerFormat) && !error.is(Errc::kOlderFormat) && !error.is(Errc::kRefused);
}

Errc refusal_from_name(std::string_view name) {
  for (std::size_t i = 0; i < kRefusals; ++i) {
    if (kLogErrors.at(i).name == name) return static_cast<Errc>(i);
  }
  return Errc::kRefused;
}

}  // namespace sluice::log
