// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace sluice::bus {

// Allows one warning per error code and origin in each interval. Beyond kOriginsMax, new origins share one allowance per code.
class WarningLimiter {
 public:
  static constexpr std::size_t kOriginsMax = 64;

  explicit WarningLimiter(std::chrono::milliseconds interval) : interval_(interval) {}

  [[nodiscard]] bool allow(std::string_view code, std::string_view origin, std::chrono::steady_clock::time_point now) {
    std::erase_if(muted_until_, [now](const auto& muted) { return muted.second <= now; });
    Key key(code, origin);
    if (muted_until_.size() >= kOriginsMax && !muted_until_.contains(key)) key.second.clear();
    return muted_until_.emplace(std::move(key), now + interval_).second;
  }

 private:
  using Key = std::pair<std::string, std::string>;

  std::chrono::milliseconds interval_;
  std::map<Key, std::chrono::steady_clock::time_point> muted_until_;
};

}  // namespace sluice::bus
