// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/handlers/time_search.hpp"

#include "runtime/modules/kafka_api/protocol/record_batch.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::uint64_t kScanReadBytes = 1U << 20;
constexpr int kReadsPerRange = 4;
constexpr std::uint64_t kSmallRangeOffsets = 4096;

}  // namespace

std::vector<TimeSearch::Range>& TimeSearch::ranges_of(const Query& query) {
  const std::pair key(query.partition, query.log_append_time);
  if (!ranges_.contains(key)) std::erase_if(ranges_, [&](const auto& entry) { return !client_.is_there(entry.first.first); });
  std::vector<Range>& ranges = ranges_[key];
  std::erase_if(ranges, [&](const Range& range) { return range.to <= query.first; });
  // Frequent searches at the end of the log would otherwise add a range each.
  if (!ranges.empty() && ranges.back().to < query.next && ranges.back().to - ranges.back().from < kSmallRangeOffsets) ranges.pop_back();
  return ranges;
}

// Reads the range and updates its timestamp. A new range ends after a few reads.
Result<TimeSearch::Scan> TimeSearch::scan(const Query& query, Range& range, bool is_new) {
  Scan out;
  Offset at = std::max(range.from, query.first);
  for (int reads = 0; at < range.to && !(is_new && reads == kReadsPerRange); ++reads) {
    if (stop_.stop_requested() || std::chrono::steady_clock::now() > query.deadline)
      return fail(Errc::kTimeout, "the search by timestamp has not finished yet");
    const client::ReadRequest request{.from = at,
                                      .records_max = UINT32_MAX,
                                      .bytes_max = kScanReadBytes,
                                      .whole_entries = true,
                                      .isolation = client::Isolation::kUncommitted};
    const auto read = client_.read(query.partition, request);
    // The client retries with new bounds. An out-of-range error would make it give up.
    if (!read && read.error().is(client::Errc::kOutOfRange)) return fail(Errc::kTimeout, "retention overtook the search by timestamp");
    if (!read) return fail(read.error());
    for (const client::LogRecord& record : read->records) {
      if (record.offset >= range.to) break;
      const Match here{record.offset, client_millis(record, query.log_append_time)};
      if (!out.match && here.millis >= query.millis) out.match = here;
      if (!out.highest || here.millis > out.highest->millis) out.highest = here;
    }
    at = std::min(read->next, range.to);
  }
  range.to = at;
  range.highest = out.highest ? out.highest->millis : INT64_MIN;
  return out;
}

Result<std::optional<TimeSearch::Match>> TimeSearch::find(const Query& query) {
  std::vector<Range>& ranges = ranges_of(query);
  const bool wants_highest = query.millis == kHighest;
  for (Range& range : ranges) {
    if (wants_highest || range.highest < query.millis) continue;
    SLUICE_TRY(const Scan found, scan(query, range, false));
    if (found.match) return found.match;
  }
  for (Offset at = ranges.empty() ? query.first : ranges.back().to; at < query.next; at = ranges.back().to) {
    Range range{at, query.next};
    SLUICE_TRY(const Scan found, scan(query, range, true));
    ranges.push_back(range);
    if (found.match && !wants_highest) return found.match;
  }
  return wants_highest ? find_highest(query, ranges) : std::nullopt;
}

Result<std::optional<TimeSearch::Match>> TimeSearch::find_highest(const Query& query, std::vector<Range>& ranges) {
  while (!ranges.empty()) {
    Range& best = *std::ranges::max_element(ranges, {}, &Range::highest);
    const std::int64_t bound = best.highest;
    SLUICE_TRY(const Scan found, scan(query, best, false));
    if (best.highest >= bound) return found.highest;
  }
  return std::nullopt;
}

}  // namespace sluice::kafka_api
