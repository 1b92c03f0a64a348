// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/metrics/process_metrics.hpp"

#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "runtime/api/metrics/families.hpp"

namespace sluice::metrics {
namespace {

std::uint64_t count_directory_entries(const char* directory) {
  std::uint64_t count = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error)) ++count;
  return count;
}

}  // namespace

std::string expose_process() {
  std::uint64_t mapped_pages = 0;
  std::uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
  Families out;
  out.add(out.gauge("sluice_process_resident_bytes", "Resident memory of the daemon, without its child processes."), {},
          resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)));
  out.add(out.gauge("sluice_process_descriptors", "Open files and sockets of the daemon."), {}, count_directory_entries("/proc/self/fd"));
  out.add(out.gauge("sluice_process_threads", "Threads of the daemon."), {}, count_directory_entries("/proc/self/task"));
  return out.text();
}

}  // namespace sluice::metrics
