// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include <sluice/context.hpp>

namespace sluice::sql {

// Tells when to replace a connection, so that a connector follows a host name to a new server while the old one stays up.
class ConnectionAge {
 public:
  void reset(const Context& context) {
    since_us_ = context.wall_us();
    limit_ = kShortest;
  }
  // Uses the wall clock, which also counts the time for which a machine was suspended.
  [[nodiscard]] bool is_exceeded(const Context& context, bool is_costly_to_replace = false) const {
    return std::chrono::abs(std::chrono::microseconds(context.wall_us() - since_us_)) > (is_costly_to_replace ? kLongest : limit_);
  }
  // Calls `replace`, which must keep the old connection until the new one is open. Its failure is no error, because the old one still
  // works, as after a change of the password or on a full server. The next attempt then waits twice as long.
  template <typename Replace>
  void renew(const Context& context, const Replace& replace) {
    try {
      replace();
      reset(context);
    } catch (const OutcomeError& error) {
      context.throw_if_cancelled();
      context.log(LogLevel::kInfo, std::string("keeping the old connection, because a new one failed: ") + error.what());
      since_us_ = context.wall_us();
      limit_ = std::min(2 * limit_, kLongest);
    }
  }

 private:
  static constexpr std::chrono::minutes kShortest{10};
  static constexpr std::chrono::minutes kLongest{6 * 60};

  std::int64_t since_us_ = 0;
  std::chrono::minutes limit_ = kShortest;
};

}  // namespace sluice::sql
