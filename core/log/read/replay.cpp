// SPDX-License-Identifier: Apache-2.0
#include "core/log/read/replay.hpp"

#include <string>

#include <fmt/format.h>

#include "core/log/read/segment_reader.hpp"

namespace sluice::log {

Result<void> replay_segments(const LogIo& io, const SegmentList& segments, Op from,
                             const std::function<Result<void>(const entry::EntryView&)>& visit) {
  for (const Segment& segment : segments.all()) {
    if (segment.end.op < from || !segment.has_entries()) continue;
    const std::string path = io.directory() + "/" + segment_name(segment.page.first_op);
    SLUICE_TRY(const storage::FilePtr file, io.storage().open(path, storage::OpenMode::kRead));
    // Recovery has verified the active segment's index.
    const auto indexed = segments.is_active(segment) ? segments.index().at_or_before(from) : std::nullopt;
    SegmentReader reader(*file, indexed ? indexed->position : kSegmentPageBytes, segment.bytes);
    reader.read_beside();
    while (true) {
      const auto what = reader.next();
      if (!what) return fail(Error(what.error()).with("segment", path));
      if (*what == SegmentReader::What::kEnd) break;
      if (*what == SegmentReader::What::kDamage) {
        return fail(Error(Errc::kDamagedEntry, fmt::format("{} at byte {}: {}", path, reader.position(), reader.damage().message()))
                        .with("segment", path));
      }
      if (reader.entry().header().op >= from) SLUICE_CHECK(visit(reader.entry()));
    }
  }
  return {};
}

std::optional<entry::EntryHeader> read_last_header(const LogIo& io, const SegmentList& segments) {
  const Op op = segments.written_op();
  const auto find_in = [op](storage::File& log, const Index& index, const Segment& segment) -> std::optional<entry::EntryHeader> {
    const ScanRequest request{.from_op = op, .from_offset = {}, .up_to = op, .bytes_max = 1};
    const auto found = scan_segment(log, range_from(segment.page, index, index.at_or_before(op), segment.bytes), request);
    if (!found || found->entries.empty()) return std::nullopt;
    return found->entries.front().header();
  };
  if (segments.active().has_entries()) return find_in(*segments.log_file(), segments.index(), segments.active());
  if (segments.all().size() == 1) return std::nullopt;
  const auto files = open_segment_files(io.storage(), io.directory(), segments.previous().first_op());
  return files ? find_in(*(*files)->log, (*files)->index, segments.previous()) : std::nullopt;
}

}  // namespace sluice::log
