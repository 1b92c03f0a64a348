// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <mutex>
#include <thread>

#include <sluice/context.hpp>

namespace sluice::mirror {

// Starts a thread that calls `work` about once a second with `mutex` locked, because a held table gets no write call when its cause is
// fixed. `work` returns true if it has more to do at once. Its errors are logged.
[[nodiscard]] std::jthread start_maintenance(const Context& context, std::mutex& mutex, std::function<bool()> work);

}  // namespace sluice::mirror
