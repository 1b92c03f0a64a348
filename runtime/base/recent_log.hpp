// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/ids.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::logging {

inline constexpr std::size_t kRecentLinesMax = 1000;  // per connector

struct RecentLine {
  // The time in microseconds, raised if necessary to be unique. A reader's position thus stays useful after a restart or failover.
  std::uint64_t sequence = 0;
  TimestampUs time{};
  Level level = Level::kInfo;
  std::string message{};
};

// The newest log lines of each connector, in bounded memory. Not thread-safe.
class RecentLog {
 public:
  void add(const std::string& connector, TimestampUs time, Level level, std::string message);
  // Returns the first `limit` lines after a sequence number or, without one, the last `limit` lines.
  [[nodiscard]] std::vector<RecentLine> read(const std::string& connector, std::optional<std::uint64_t> after, std::size_t limit) const;
  void forget(const std::string& connector) { buffers_.erase(connector); }

 private:
  struct Buffer {
    std::deque<RecentLine> lines{};
    std::size_t bytes = 0;
  };
  std::map<std::string, Buffer> buffers_;
  std::uint64_t sequence_ = 0;
};

// Reads the lines that this process has logged, with secrets masked. [any thread]
[[nodiscard]] std::vector<RecentLine> recent_lines(const std::string& connector, std::optional<std::uint64_t> after, std::size_t limit);
// Frees the lines of a connector that is gone for good. [any thread]
void forget_recent_lines(const std::string& connector);

}  // namespace sluice::logging
