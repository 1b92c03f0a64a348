// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/cpu_count.hpp"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <thread>

namespace sluice {
namespace {

// "max" (v2) and -1 (v1) mean that there is no quota.
std::optional<std::size_t> quota_of_cgroup(const std::string& directory) {
  std::int64_t quota = 0;
  std::int64_t period = 0;
  if (!(std::ifstream(directory + "/cpu.max") >> quota >> period)) {
    std::ifstream(directory + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(directory + "/cpu.cfs_period_us") >> period;
  }
  if (quota <= 0 || period <= 0) return std::nullopt;
  return static_cast<std::size_t>(((quota - 1) / period) + 1);
}

}  // namespace

std::optional<std::size_t> cgroup_cpu_quota(const std::string& root) {
  std::optional<std::size_t> tightest;
  std::ifstream memberships(root + "/proc/self/cgroup");
  std::string id;
  std::string controllers;
  std::string path;
  while (std::getline(memberships, id, ':') && std::getline(memberships, controllers, ':') && std::getline(memberships, path)) {
    if (!controllers.empty() && !("," + controllers + ",").contains(",cpu,")) continue;
    const std::string mount = root + (controllers.empty() ? "/sys/fs/cgroup" : "/sys/fs/cgroup/cpu");
    // A container may see its own cgroup at the mount point, whatever the path says.
    path += '/';
    while (path.contains('/')) {
      path.resize(path.rfind('/'));
      if (const auto quota = quota_of_cgroup(mount + path)) tightest = std::min(*quota, tightest.value_or(*quota));
    }
  }
  return tightest;
}

std::size_t usable_cpus() {
  std::size_t cpus = std::thread::hardware_concurrency();
  cpu_set_t allowed{};
  if (::sched_getaffinity(0, sizeof(allowed), &allowed) == 0) cpus = static_cast<std::size_t>(CPU_COUNT(&allowed));
  return std::max<std::size_t>(1, std::min(cpus, cgroup_cpu_quota().value_or(cpus)));
}

}  // namespace sluice
