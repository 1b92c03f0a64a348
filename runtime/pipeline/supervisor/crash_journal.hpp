// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/clock.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"

namespace sluice::pipeline {

inline constexpr std::size_t kQuarantineCrashes = 3;        // so many crashes of the daemon by one connector,
inline constexpr std::chrono::minutes kQuarantineSpan{10};  // within this time of each other, and it is not started any more

// Why a connector is held back: its last crash.
struct Quarantine {
  TimestampUs last;
  std::string signal;
  std::string call;  // of the plugin; empty: between two calls; crash::kThreadOfPlugin
};
// "in `write`", to follow the signal.
[[nodiscard]] std::string where_crashed(const Quarantine& quarantine);

// What follows from the lines of a journal (docs/reference/data-directory.md, "Crashes"). Lines that are none count for nothing.
struct CrashVerdict {
  std::map<std::string, Quarantine> held;
  std::map<std::string, Quarantine> latest;  // the last crash of each connector since its last release
  std::string kept;                          // the lines that still matter
};
[[nodiscard]] CrashVerdict judge_crashes(std::string_view journal, TimestampUs now);

// The file `crashes` of the data directory: which connectors took the daemon down, and who was let go again. Thread-safe.
class CrashJournal {
 public:
  // Reads what earlier runs left, and begins to record the crashes of this one. Once in a process, while it owns the directory; the object
  // lives as long as the process does.
  [[nodiscard]] static Result<std::shared_ptr<CrashJournal>> open(const std::filesystem::path& data_dir, const Clock& clock);

  [[nodiscard]] std::optional<Quarantine> held(const std::string& connector) const;
  // Lets it start again, also after the next start of the daemon. Durable when this returns.
  [[nodiscard]] Result<void> release(const std::string& connector);

 private:
  CrashJournal(std::filesystem::path file, int descriptor, const Clock& clock, std::map<std::string, Quarantine> held);

  std::filesystem::path file_;
  int descriptor_;  // the crash handler's too, so it is never closed
  const Clock& clock_;
  mutable std::mutex mutex_;
  std::map<std::string, Quarantine> held_;
};

}  // namespace sluice::pipeline
