// SPDX-License-Identifier: Apache-2.0
// Owns one sluice-jq process, and starts a new one after it ends.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <sluice/duration.hpp>
#include <sluice/size.hpp>
#include <string>

#include "core/base/result.hpp"

namespace sluice::transform {

struct JqSettings {
  std::string worker{};
  std::string program{};
  bool metadata = false;
  Duration timeout{};
  Size memory{};
};

class JqProcess {
 public:
  explicit JqProcess(JqSettings settings) : settings_(std::move(settings)) {}
  JqProcess(const JqProcess&) = delete;
  JqProcess& operator=(const JqProcess&) = delete;
  ~JqProcess() { stop(); }

  // Starts the process and compiles the program, unless it is running. Errors are of kind kRetry.
  [[nodiscard]] Result<void> start();
  // The reply is valid until the next call. Errors: Errc::kLimit if the program ended the process, otherwise of kind kRetry.
  [[nodiscard]] Result<std::string_view> call(const std::string& request);
  // [any thread]
  void cancel() { cancelled_ = true; }

 private:
  Result<void> spawn();
  Result<void> exchange(const std::string& request);
  // Kills and reaps the process. Returns its wait status.
  int stop();
  [[nodiscard]] Error explain_exit(int status) const;

  JqSettings settings_;
  pid_t pid_ = -1;
  int socket_ = -1;
  std::string reply_;
  std::atomic<bool> cancelled_ = false;
};

}  // namespace sluice::transform
