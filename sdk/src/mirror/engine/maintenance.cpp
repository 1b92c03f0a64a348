// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <chrono>
#include <condition_variable>

#include <sluice/mirror/maintenance.hpp>

namespace sluice::mirror {

std::jthread start_maintenance(const Context& context, std::mutex& mutex, std::function<bool()> work) {
  return std::jthread([&context, &mutex, work = std::move(work)](const std::stop_token& stop) {
    using namespace std::chrono_literals;
    constexpr int kIdleShare = 5;  // failing retries take at most a sixth of the connection's time
    std::condition_variable_any timer;
    std::unique_lock lock(mutex);
    for (std::chrono::nanoseconds pause{0}; !timer.wait_for(lock, stop, pause, [&] { return stop.stop_requested(); });) {
      const std::uint64_t start = context.monotonic_ns();
      bool more = false;
      try {
        more = work();
      } catch (const std::exception& error) {
        if (!context.cancelled()) context.log(LogLevel::kWarn, std::string("cannot retry the held tables: ") + error.what());
      }
      const std::chrono::nanoseconds spent(context.monotonic_ns() - start);
      pause = more ? 5ms : std::max<std::chrono::nanoseconds>(1s, spent * kIdleShare);
    }
  });
}

}  // namespace sluice::mirror
