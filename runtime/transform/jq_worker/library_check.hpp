// SPDX-License-Identifier: Apache-2.0
// The self-test of sluice-jq. Every version of libjq has the same soname, so only its results show whether it is supported.
#pragma once

#include "core/base/result.hpp"

namespace sluice::jq_worker {

// Runs sample programs on the loaded libjq, and fails on the first wrong result.
[[nodiscard]] Result<void> check_library();

}  // namespace sluice::jq_worker
