// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace sluice::metrics {

// The memory, descriptors and threads of this process, without its children. Reads /proc.
[[nodiscard]] std::string expose_process();

}  // namespace sluice::metrics
