// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>

#include <sluice/context.hpp>

namespace sluice::net {

[[nodiscard]] inline std::uint64_t deadline_after(const Context& context, Duration wait) {
  return time_after_ns(context.monotonic_ns(), wait);
}

// Returns the poll events that occurred, or 0 at the deadline. Throws CancelledError.
[[nodiscard]] int wait_for_socket(const Context& context, int fd, int events, std::uint64_t deadline_ns);

// Runs a blocking call, such as a DNS lookup, on another thread. Returns false at the deadline, and throws CancelledError. In both cases
// the call finishes in the background, so it must own everything that it uses. The plugins are linked with -z nodelete to keep its code
// loaded.
[[nodiscard]] bool run_interruptibly(const Context& context, std::uint64_t deadline_ns, std::function<void()> call);

}  // namespace sluice::net
