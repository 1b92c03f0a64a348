// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/recent_log.hpp"

#include <algorithm>

namespace sluice::logging {
namespace {

constexpr std::size_t kRecentBytesMax = 128U << 10;  // per connector
constexpr std::size_t kRecentConnectorsMax = 1024;

}  // namespace

void RecentLog::add(const std::string& connector, TimestampUs time, Level level, std::string message) {
  sequence_ = std::max(sequence_ + 1, static_cast<std::uint64_t>(time.value()));
  Buffer& buffer = buffers_[connector];
  buffer.bytes += message.size();
  buffer.lines.push_back({sequence_, time, level, std::move(message)});
  while (buffer.lines.size() > kRecentLinesMax || (buffer.bytes > kRecentBytesMax && buffer.lines.size() > 1)) {
    buffer.bytes -= buffer.lines.front().message.size();
    buffer.lines.pop_front();
  }
  if (buffers_.size() > kRecentConnectorsMax)
    buffers_.erase(std::ranges::min_element(buffers_, {}, [](const auto& item) { return item.second.lines.back().sequence; }));
}

std::vector<RecentLine> RecentLog::read(const std::string& connector, std::optional<std::uint64_t> after, std::size_t limit) const {
  const auto found = buffers_.find(connector);
  if (found == buffers_.end()) return {};
  const std::deque<RecentLine>& lines = found->second.lines;
  const auto count = static_cast<std::ptrdiff_t>(std::min(limit, lines.size()));
  const auto first = after ? std::ranges::upper_bound(lines, *after, {}, &RecentLine::sequence) : lines.end() - count;
  return {first, first + std::min(count, lines.end() - first)};
}

}  // namespace sluice::logging
