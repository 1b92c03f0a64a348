// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/cpu_count.hpp"

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

namespace sluice {
namespace {

class CpuCount : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(root_); }
  void put(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories((root_ / path).parent_path());
    std::ofstream(root_ / path) << text << '\n';
  }

  std::filesystem::path root_ = testing::TempDir() + "sluice-cpus-" + std::to_string(::getpid());
};

TEST_F(CpuCount, TheTightestAncestorOfAV2CgroupCounts) {
  EXPECT_EQ(cgroup_cpu_quota(root_), std::nullopt);
  put("proc/self/cgroup", "0::/pods/a:b");
  put("sys/fs/cgroup/pods/a:b/cpu.max", "max 100000");
  EXPECT_EQ(cgroup_cpu_quota(root_), std::nullopt);
  put("sys/fs/cgroup/pods/a:b/cpu.max", "400000 100000");
  EXPECT_EQ(cgroup_cpu_quota(root_), 4U);
  put("sys/fs/cgroup/pods/cpu.max", "150000 100000");
  EXPECT_EQ(cgroup_cpu_quota(root_), 2U);
}

TEST_F(CpuCount, AV1ContainerSeesItsQuotaAtTheMountPoint) {
  put("proc/self/cgroup", "3:cpuset:/other\n2:cpu,cpuacct:/docker/1f");
  put("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000");
  put("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1");
  EXPECT_EQ(cgroup_cpu_quota(root_), std::nullopt);
  put("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "20000");
  EXPECT_EQ(cgroup_cpu_quota(root_), 1U);
}

TEST_F(CpuCount, FollowsTheAffinityMask) {
  const std::jthread pinned([] {
    cpu_set_t one{};
    CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof(one), &one), 0);
    EXPECT_EQ(usable_cpus(), 1U);
  });
}

}  // namespace
}  // namespace sluice
