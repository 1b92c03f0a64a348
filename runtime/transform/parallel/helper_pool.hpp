// SPDX-License-Identifier: Apache-2.0
// The threads that help busy connectors with their transforms. All connectors of the process share them.
#pragma once

#include <cstddef>
#include <functional>

namespace sluice::transform {

// One less than the usable CPUs, and at most 7.
[[nodiscard]] std::size_t helper_count();

// Runs `task` on a helper thread, which starts on first use. The task may run late or never, so the caller must not depend on it.
// Thread-safe.
void offer_to_helper(std::function<void()> task);

}  // namespace sluice::transform
