// SPDX-License-Identifier: Apache-2.0
#include "core/log/repair/install.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/log/format/chain.hpp"
#include "core/log/format/frontier.hpp"
#include "core/log/format/repair_record.hpp"
#include "core/log/recovery/recovery.hpp"
#include "core/log/recovery/segment_scan.hpp"
#include "core/log/recovery/set_aside.hpp"

namespace sluice::log {
namespace {

// What the directory holds, as far as an installation has to know it.
struct Replaced {
  std::vector<std::string> names;
  std::vector<std::string> evidence;  // of them: what has to be set aside unless the log was served
  bool refused = false;
  bool whole = true;           // each header page and the checkpoint could be read and verify
  std::uint64_t sequence = 0;  // the highest ones of the slots
  std::uint64_t epoch = 0;
};

bool is_of_another_release(const Error& error) {
  return error.is(Errc::kNewerFormat) || error.is(Errc::kOlderFormat);
}

Result<SegmentSlots> read_first_page(storage::Storage& storage, const LogOptions& options, const std::string& path, Op first_op) {
  SLUICE_TRY(const storage::FilePtr file, storage.open(path, storage::OpenMode::kRead));
  ByteVector bytes(kSegmentPageBytes);
  SLUICE_TRY(const std::size_t got, file->read(0, bytes));
  SLUICE_TRY(const SegmentPage page, decode_segment_page(Bytes(bytes).first(got)));
  if (page.group != options.group || page.incarnation != options.incarnation || page.first_op != first_op)
    return fail(Errc::kForeignSegment, path + " has a header that does not match its file name");
  SLUICE_TRY(const SegmentSlots slots, read_slots(Bytes(bytes), first_op));
  if (!slots.newest) return fail(Errc::kDamagedSegment, path + " has no valid durable watermark");
  return slots;
}

// Slots count in a file that was set aside too: an installation that was interrupted may have done that.
Result<void> look_at_segment(storage::Storage& storage, const LogOptions& options, const std::string& name, Replaced& out) {
  const std::size_t name_bytes = segment_name(Op{1}).size();
  const auto first_op = parse_segment_name(std::string_view(name).substr(0, name_bytes), ".log");
  if (!first_op || name.ends_with(storage::kStagingSuffix)) return {};
  const std::string path = fmt::format("{}/{}", options.directory, name);
  auto slots = read_first_page(storage, options, path, *first_op);
  if (slots) {
    const std::uint64_t lost = slots->damaged ? 1 : 0;  // it may have had the next ones
    out.sequence = std::max(out.sequence, slots->newest->sequence + lost);
    out.epoch = std::max(out.epoch, slots->newest->epoch + lost);
    return {};
  }
  if (name.size() != name_bytes) return {};
  if (is_of_another_release(slots.error())) return fail(std::move(slots).error().with("file", path));
  out.whole = false;
  return {};
}

// Whether it is the checkpoint that is to be installed: an earlier attempt came as far as that.
Result<bool> look_at_checkpoint(storage::Storage& storage, const std::string& path, const Checkpoint& installed, Replaced& out) {
  const auto bytes = storage::read_file(storage, path, kCheckpointFileBytesMax);
  auto found = bytes ? decode_checkpoint(*bytes) : fail(bytes.error());
  if (found) return *bytes == encode_checkpoint(installed);
  if (is_of_another_release(found.error())) return fail(std::move(found).error().with("file", path));
  out.whole = false;
  return false;
}

// The page that an earlier attempt has made: nothing is behind it.
bool has_no_entries(storage::Storage& storage, const std::string& path) {
  const auto file = storage.open(path, storage::OpenMode::kRead);
  const auto size = file ? (*file)->size() : fail(file.error());
  return size && *size <= kSegmentPageBytes;
}

// Reads only. What cannot be read counts as damaged: a bad sector is a reason to install, not one against it.
Result<Replaced> look_at_log(storage::Storage& storage, const LogOptions& options, const Checkpoint& installed) {
  Replaced out;
  const std::string segment = segment_name(installed.op.next());
  SLUICE_TRY(out.names, storage.list(options.directory));
  for (const std::string& name : out.names) {
    const std::string path = fmt::format("{}/{}", options.directory, name);
    SLUICE_CHECK(look_at_segment(storage, options, name, out));
    bool is_new = name == segment && has_no_entries(storage, path);
    if (name == kCheckpointName) {
      SLUICE_TRY(is_new, look_at_checkpoint(storage, path, installed, out));
    }
    if (name == kRefusedName) out.refused = true;
    const bool is_old =
        name.ends_with(".log") || name.ends_with(".index") || name == kCheckpointName || name == kFencedName || name == kRepairsName;
    if (is_old && !is_new) out.evidence.push_back(name);
  }
  return out;
}

ByteVector first_page(const Checkpoint& checkpoint, const Replaced& old) {
  const LogHead head{checkpoint.op, checkpoint.id, checkpoint.next_offset, checkpoint.last_timestamp};
  const Frontier frontier{.kind = Frontier::Kind::kOpen,
                          .sequence = old.sequence + 1,
                          .epoch = SLUICE_MUTATED(kInstalledInOldEpoch) ? old.epoch : old.epoch + 1,
                          .segment = head.op.next(),
                          .durable = {head, kSegmentPageBytes},
                          .limit = {head.op, head.next_offset}};
  return encode_first_page(page_after(head, checkpoint.group, checkpoint.incarnation), frontier);
}

Result<void> remove_segments(storage::Storage& storage, const std::string& directory, const std::vector<std::string>& names, Op but) {
  for (const std::string& name : names) {
    const auto first_op = parse_segment_name(name, ".log");
    if (first_op && *first_op != but) SLUICE_CHECK(remove_segment_files(storage, directory, *first_op));
  }
  return {};
}

// Renames alone, so that it needs no room. The refusal stands before the first one: no start serves what is left meanwhile.
Result<void> set_old_aside(storage::Storage& storage, const std::string& directory, const Replaced& old, Op op) {
  if (old.refused) {
    SLUICE_CHECK(storage.sync_directory(directory));
  } else {
    const std::string text = fmt::format(
        "{}\nthe checkpoint of another replica, at op {}, is taking the place of this log\n\n"
        "Its files are being quarantined as *.cut-<n>. The installation resumes when the replica restarts.\n",
        error_info(Errc::kRefused).name, op);
    SLUICE_CHECK(storage::replace_file(storage, directory, kRefusedName, as_bytes(text)));
  }
  for (const std::string& name : old.evidence) SLUICE_CHECK(move_aside(storage, fmt::format("{}/{}", directory, name)));
  return storage.sync_directory(directory);
}

Result<void> check_installable(const LogOptions& options, const Checkpoint& checkpoint) {
  if (checkpoint.group != options.group || checkpoint.incarnation != options.incarnation) {
    return fail(Errc::kForeignSegment, fmt::format("{}: a checkpoint of group {}, incarnation {} cannot be installed here",
                                                   options.directory, checkpoint.group, checkpoint.incarnation));
  }
  // The next entry must not be older than the last one, and nothing else here says how old that is.
  if (checkpoint.last_timestamp == TimestampUs{0}) {
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("{}: the checkpoint at op {} has format version 1, which lacks a timestamp; the replica that offers "
                            "it has to write a new one first",
                            options.directory, checkpoint.op));
  }
  return {};
}

}  // namespace

Result<void> install_checkpoint(storage::Storage& storage, const LogOptions& options, const Checkpoint& checkpoint, ReplacedLog replaced) {
  const std::string& directory = options.directory;
  const Op first_op = checkpoint.op.next();
  SLUICE_CHECK(check_installable(options, checkpoint));
  SLUICE_CHECK(storage.make_directories(directory));
  SLUICE_TRY(const Replaced old, look_at_log(storage, options, checkpoint));
  const bool may_go = replaced == ReplacedLog::kServed && old.whole && !old.refused;
  const bool is_kept = !may_go && (old.refused || !old.evidence.empty()) && !SLUICE_MUTATED(kRefusedLogRemoved);

  if (is_kept) SLUICE_CHECK(set_old_aside(storage, directory, old, checkpoint.op));
  if (SLUICE_MUTATED(kOldLogGoesFirst)) SLUICE_CHECK(remove_segments(storage, directory, old.names, Op{0}));
  // First the page, which goes on counting; then a log that may go, which may make the room that the checkpoint needs.
  SLUICE_CHECK(storage::replace_file(storage, directory, segment_name(first_op), first_page(checkpoint, old)));
  if (!is_kept) SLUICE_CHECK(remove_segments(storage, directory, old.names, first_op));
  SLUICE_CHECK(storage::replace_file(storage, directory, kCheckpointName, encode_checkpoint(checkpoint)));
  if (!is_kept) return {};
  SLUICE_CHECK(move_aside(storage, directory + "/" + kRefusedName));
  return storage.sync_directory(directory);
}

}  // namespace sluice::log
