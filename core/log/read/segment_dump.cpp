// SPDX-License-Identifier: Apache-2.0
#include "core/log/read/segment_dump.hpp"

#include <optional>
#include <utility>

#include "core/entry/batch.hpp"
#include "core/log/entry_log.hpp"
#include "core/log/read/segment_reader.hpp"

namespace sluice::log {
namespace {

// Notes where the entries end for the first time, and why.
Result<void> note_end(storage::File& file, const SegmentReader& reader, bool damaged, DumpResult& out) {
  out.end = reader.position();
  if (!damaged) return {};
  SLUICE_TRY(const bool only_zeros, is_zero_range(file, out.end, out.file_bytes));
  if (only_zeros) out.zeros = out.file_bytes - out.end;
  if (!only_zeros) out.damage = reader.damage().message();
  return {};
}

}  // namespace

Result<DumpResult> dump_segment(storage::Storage& storage, const std::string& path, const std::function<bool(const DumpedEntry&)>& visit) {
  SLUICE_TRY(const storage::FilePtr file, storage.open(path, storage::OpenMode::kRead));
  DumpResult out;
  SLUICE_TRY(out.file_bytes, file->size());
  ByteVector page(kSegmentPageBytes);
  SLUICE_TRY(const std::size_t got, file->read(0, page));
  SLUICE_TRY(out.page, decode_segment_page(Bytes(page).first(got)));
  SLUICE_TRY(out.slots, read_slots(page, out.page.first_op));
  SurvivorSearch search{out.page.group, out.page.incarnation, out.page.first_op - 1, kSurvivorBudgetBytes};
  for (std::optional<std::uint64_t> from = kSegmentPageBytes; from;) {
    SegmentReader reader(*file, *std::exchange(from, std::nullopt), out.file_bytes);
    while (true) {
      SLUICE_TRY(const SegmentReader::What what, reader.next());
      if (what == SegmentReader::What::kEntry) {
        ++(out.damage.empty() ? out.entries : out.entries_behind);
        search.after = reader.entry().header().op;
        if (visit({reader.position(), reader.entry()})) continue;
        if (out.damage.empty()) out.end = reader.position() + reader.entry().bytes().size();
        return out;
      }
      const bool damaged = what == SegmentReader::What::kDamage;
      if (out.damage.empty()) SLUICE_CHECK(note_end(*file, reader, damaged, out));
      if (!damaged || out.damage.empty()) return out;
      SLUICE_TRY(const SurvivorResult next, find_survivor(*file, reader.behind_damage(), out.file_bytes, search));
      if (next.exhausted) out.damage += ", and the search for later entries reached its limit";
      from = next.position;
      break;
    }
  }
  return out;
}

Result<void> visit_records(const entry::EntryView& entry, Offset from, const std::function<void(const RecordView&)>& visit) {
  if (entry.header().kind != entry::EntryKind::kMessages || entry.header().next_offset <= from) return {};
  SLUICE_TRY(const entry::BatchView batch, entry::BatchView::parse(entry));
  for (auto it = batch.from(from); it != batch.end(); ++it) visit((*it).record);
  return {};
}

}  // namespace sluice::log
