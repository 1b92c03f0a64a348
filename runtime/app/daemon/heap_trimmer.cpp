// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/heap_trimmer.hpp"

#include <malloc.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <fstream>
#include <mutex>

#include "runtime/base/cpu_count.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::milliseconds kHeapCheckInterval{500};
constexpr std::uint64_t kChecksPerTrim = 20;

std::uint64_t own_resident_bytes() {
  std::uint64_t mapped_pages = 0;
  std::uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
  return resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

void trim_heap_until(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), "sluice-trim");
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  std::uint64_t lowest = 0;
  for (std::uint64_t checks = 1; !stopped.wait_for(lock, stop, kHeapCheckInterval, [&] { return stop.stop_requested(); }); ++checks) {
    if (checks % kChecksPerTrim == 0) ::malloc_trim(0);
    lowest = HeapTrimmer::check(lowest, own_resident_bytes, [] { ::malloc_trim(0); });
  }
}

}  // namespace

HeapTrimmer::HeapTrimmer() : thread_(trim_heap_until) {}

std::uint64_t HeapTrimmer::check(std::uint64_t lowest, const std::function<std::uint64_t()>& resident_bytes,
                                 const std::function<void()>& trim) {
  const std::uint64_t resident = resident_bytes();
  if (resident <= std::max(kResidentBytesMin, lowest + (lowest / 8))) return std::min(lowest, resident);
  trim();
  return resident_bytes();
}

void limit_heap_arenas() {
  if (std::getenv("MALLOC_ARENA_MAX") == nullptr) ::mallopt(M_ARENA_MAX, static_cast<int>(2 * usable_cpus()));
}

void map_large_buffers() {
  ::mallopt(M_MMAP_THRESHOLD, 1 << 20);
  ::mallopt(M_TRIM_THRESHOLD, 4 << 20);
}

}  // namespace sluice::app
