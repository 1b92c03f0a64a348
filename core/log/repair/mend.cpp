// SPDX-License-Identifier: Apache-2.0
#include "core/log/repair/mend.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/log/errc.hpp"
#include "core/log/error_at.hpp"
#include "core/log/format/chain.hpp"
#include "core/log/format/frontier.hpp"

namespace sluice::log {
namespace {

std::unexpected<Error> not_what_was_there(const SealedSegment& segment, std::uint64_t position, const std::string& why) {
  return fail(error_at(Errc::kUnknownEntry, segment.path, position, why));
}

// Follows from the entries, like the size of the file. What a short file lacks is damage in its entries.
Result<void> mend_page(storage::File& file, const SealedSegment& segment) {
  ByteVector page = encode_segment_page(segment.page);
  const ByteVector seal = encode_frontier(seal_of(segment.page.first_op, {segment.end, segment.bytes}));
  for (std::size_t slot = 0; slot < kFrontierSlots; ++slot)
    std::ranges::copy(seal, page.begin() + static_cast<std::ptrdiff_t>(frontier_position(slot)));
  SLUICE_TRY(const std::uint64_t size, file.size());
  if (size != segment.bytes) SLUICE_CHECK(file.truncate(segment.bytes));
  return file.write(0, page);
}

// Whether what stands behind the entries, which end there with `last`, names them: the header of the next entry does, or the seal. False:
// it is damaged too, and says nothing.
Result<bool> is_named_behind(storage::File& file, const SealedSegment& segment, const LogHead& last, std::uint64_t end) {
  if (end == segment.bytes && last == segment.end) return true;
  if (end >= segment.bytes || last.op >= segment.end.op)
    return not_what_was_there(segment, end,
                              fmt::format("op {} does not match the sealed segment's last entry, op {}", last.op, segment.end.op));
  std::array<std::byte, entry::kEntryHeaderBytes> bytes;
  const auto got = file.read(end, bytes);
  const auto next = entry::decode_entry_header(Bytes(bytes).first(got.value_or(0)));
  if (!next || next->op != last.op.next()) return false;
  if (auto follows = check_follows(last, *next); !follows) return not_what_was_there(segment, end, follows.error().message());
  return true;
}

Result<bool> mend_entries(storage::File& file, const SealedSegment& segment, const ScrubPlace& at,
                          std::span<const entry::SharedEntry> entries) {
  LogHead last = at.before;
  std::uint64_t end = at.position;
  std::vector<Bytes> parts;
  parts.reserve(entries.size());
  for (const entry::SharedEntry& entry : entries) {
    if (auto follows = check_follows(last, entry.header()); !follows) return not_what_was_there(segment, end, follows.error().message());
    last = head_after(entry.header());
    end += entry.header().stored_bytes();
    parts.push_back(entry.view.bytes());
  }
  if (!SLUICE_MUTATED(kMendedUnproven)) {
    SLUICE_TRY(const bool named, is_named_behind(file, segment, last, end));
    if (!named) return false;
  }
  SLUICE_CHECK(file.write(at.position, parts));
  return true;
}

}  // namespace

Result<bool> mend_damage(storage::Storage& storage, const SealedSegment& segment, const ScrubPlace& at,
                         std::span<const entry::SharedEntry> entries) {
  if (at.position != 0 && entries.empty()) return false;
  SLUICE_TRY(const storage::FilePtr file, storage.open(segment.path, storage::OpenMode::kReadWrite));
  if (at.position == 0) {
    SLUICE_CHECK(mend_page(*file, segment));
  } else {
    SLUICE_TRY(const bool written, mend_entries(*file, segment, at, entries));
    if (!written) return false;
  }
  if (!SLUICE_MUTATED(kMendUnsynced)) SLUICE_CHECK(file->sync());
  return true;
}

std::optional<Op> segment_of_damage(const Error& error) {
  if (!error.is(Errc::kDamagedEntry) && !error.is(Errc::kScrubDamage) && !error.is(sluice::Errc::kIo)) return std::nullopt;
  const auto segment = std::ranges::find(error.context(), "segment", [](const auto& item) { return item.first; });
  if (segment == error.context().end()) return std::nullopt;
  const std::string_view path = segment->second;
  return parse_segment_name(path.substr(path.rfind('/') + 1), ".log");
}

}  // namespace sluice::log
