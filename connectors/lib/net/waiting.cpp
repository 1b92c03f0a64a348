// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/net/waiting.hpp"

#include <poll.h>

#include <algorithm>
#include <future>
#include <thread>
#include <utility>

namespace sluice::net {
namespace {

constexpr Duration kCancelCheckInterval{100};

}  // namespace

int wait_for_socket(const Context& context, int fd, int events, std::uint64_t deadline_ns) {
  for (;;) {
    context.throw_if_cancelled();
    const std::chrono::nanoseconds left(deadline_ns - std::min(deadline_ns, context.monotonic_ns()));
    const Duration slice = std::min(std::chrono::ceil<Duration>(left), kCancelCheckInterval);
    pollfd watched{.fd = fd, .events = static_cast<short>(events), .revents = 0};
    if (::poll(&watched, 1, static_cast<int>(slice.count())) > 0) return watched.revents;
    if (left.count() == 0) return 0;
  }
}

bool run_interruptibly(const Context& context, std::uint64_t deadline_ns, std::function<void()> call) {
  std::packaged_task<void()> task(std::move(call));
  std::future<void> done = task.get_future();
  std::jthread thread(std::move(task));
  while (done.wait_for(kCancelCheckInterval) != std::future_status::ready) {
    if (!context.cancelled() && context.monotonic_ns() < deadline_ns) continue;
    thread.detach();  // style-allow: the call cannot be interrupted, and owns its data
    context.throw_if_cancelled();
    return false;
  }
  done.get();
  return true;
}

}  // namespace sluice::net
