// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <thread>

namespace sluice::app {

// Returns free heap pages to the system when the process has grown, and every ten seconds. glibc keeps freed buffers in the arena of each
// thread that allocated them, and a restarted connector gets another arena. The resident size would otherwise creep far beyond the memory
// in use.
class HeapTrimmer {
 public:
  // Between the periodic trims, a smaller process reuses its buffers without page faults.
  static constexpr std::uint64_t kResidentBytesMin = 96ULL << 20;

  HeapTrimmer();

  // Calls `trim` if `resident_bytes` exceeds both kResidentBytesMin and, by an eighth, `lowest`. Returns the next value of `lowest`, which
  // is the smallest size since the last trim.
  [[nodiscard]] static std::uint64_t check(std::uint64_t lowest, const std::function<std::uint64_t()>& resident_bytes,
                                           const std::function<void()>& trim);

 private:
  std::jthread thread_;
};

// Limits glibc to two arenas for each usable CPU, unless MALLOC_ARENA_MAX is set. A trim frees neither the top of an arena nor the space
// between its live blocks, so each arena grows to the most that any of its threads has needed. Call it before the threads start.
void limit_heap_arenas();

// Keeps glibc from raising its thresholds for mmap and trimming. The buffers of Parquet's row groups would then fragment the heap by about
// 20 MiB. It costs about a tenth of the speed, so a daemon, whose other connectors would pay too, relies on HeapTrimmer instead.
void map_large_buffers();

}  // namespace sluice::app
