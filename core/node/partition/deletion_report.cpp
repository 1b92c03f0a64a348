// SPDX-License-Identifier: Apache-2.0
#include "core/node/partition/deletion_report.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/node/errc.hpp"
#include "core/partition/gaps.hpp"

namespace sluice::node {
namespace {

constexpr std::size_t kConsumersNamedMax = 8;

std::uint64_t count_records(const partition::PartitionState& state, Offset from, Offset to) {
  if (to <= from) return 0;
  if (const partition::CompactedPrefix& prefix = state.prefix(); from < prefix.end) {
    // An upper bound if the range starts or ends inside a block.
    const std::uint64_t after =
        to >= prefix.end ? 0 : prefix.records_from(prefix.blocks_from(to - 1).empty() ? to : prefix.blocks_from(to - 1).front().end);
    return std::min(prefix.records_from(from) - after, std::min(to, prefix.end) - from) + count_records(state, prefix.end, to);
  }
  return partition::count_outside_gaps(state.offsets_without_records(), from, to);
}

std::string_view name_of_cause(TrimCause cause) {
  switch (cause) {
    case TrimCause::kBytes:
      return "retention.bytes";
    case TrimCause::kAge:
      return "retention.age";
    case TrimCause::kHardBytes:
      return "retention.hard_bytes";
    case TrimCause::kPurge:
      return "a purge";
    case TrimCause::kUnknown:
      break;
  }
  return "retention or a purge on the primary";
}

std::string_view advice_for_cause(TrimCause cause) {
  if (cause == TrimCause::kHardBytes) return ". To keep more, run `sluice topic retention TOPIC --hard-bytes SIZE`, or `unlimited`";
  if (cause == TrimCause::kPurge || cause == TrimCause::kUnknown) return "";
  return ". To keep such records, run `sluice topic retention TOPIC --wait-for-consumers true`";
}

}  // namespace

std::optional<DeletionReport> report_deletion(std::string_view name, const partition::PartitionState& state, Offset floor,
                                              TrimCause cause) {
  if (floor > state.next_offset()) return std::nullopt;  // the state rejects it
  const std::uint64_t deleted = count_records(state, state.floor_offset(), floor);
  if (deleted == 0) return std::nullopt;
  std::map<std::string, Offset> positions = held_offsets(state);
  for (const auto& [group, position] : state.consumers()) positions[group] = std::max(position.committed_next, state.floor_offset());
  std::uint64_t undelivered = positions.empty() && cause == TrimCause::kHardBytes ? deleted : 0;
  std::vector<std::string> behind;
  for (const auto& [group, position] : positions) {
    const std::uint64_t lost = count_records(state, position, floor);
    undelivered = std::max(undelivered, lost);
    if (lost != 0) behind.push_back(fmt::format("{} to '{}'", lost, group));
  }
  if (undelivered == 0 && cause != TrimCause::kHardBytes) return std::nullopt;
  if (const std::size_t count = behind.size(); count > kConsumersNamedMax) {
    behind.resize(kConsumersNamedMax);
    behind.push_back(fmt::format("some to {} more consumers", count - kConsumersNamedMax));
  }
  const std::string delivery = !behind.empty()     ? fmt::format("not delivered: {}", fmt::join(behind, ", "))
                               : positions.empty() ? "the topic has no known consumer"
                                                   : "every known consumer had committed them";
  return DeletionReport{
      undelivered, Error(Errc::kRecordsDeleted, fmt::format("{}: {} deleted {} records below offset {}; {}{}", name, name_of_cause(cause),
                                                            deleted, floor, delivery, advice_for_cause(cause)))};
}

}  // namespace sluice::node
