// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace sluice {

// Returns the number of CPUs that the process can keep busy: the smaller of its affinity mask and its cgroup quota, and at least 1.
[[nodiscard]] std::size_t usable_cpus();

// Returns the tightest CPU quota of the process's cgroup and its ancestors (v1 or v2), rounded up, or nothing if there is no quota.
// `root` is prepended to /proc and /sys.
[[nodiscard]] std::optional<std::size_t> cgroup_cpu_quota(const std::string& root = {});

}  // namespace sluice
