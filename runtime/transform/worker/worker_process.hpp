// SPDX-License-Identifier: Apache-2.0
// Owns the process that runs a step's program, and starts a new one after it ends.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <sluice/duration.hpp>
#include <sluice/os/file_descriptor.hpp>
#include <string>
#include <vector>

#include "core/base/result.hpp"

namespace sluice::transform {

struct WorkerCommand {
  std::string language{};            // for messages
  std::vector<std::string> words{};  // the program's path and its arguments
  std::string directory{};           // the working directory; empty for the daemon's
  bool sealed = false;               // it gets an empty environment, and what it prints is discarded
  Duration patience{};               // how long a reply may take. The process enforces the step's timeout itself
};

// The process finds the socket as its standard input. Its process group is killed when this object or the daemon ends.
class WorkerProcess {
 public:
  explicit WorkerProcess(WorkerCommand command) : command_(std::move(command)) {}
  WorkerProcess(const WorkerProcess&) = delete;
  WorkerProcess& operator=(const WorkerProcess&) = delete;
  virtual ~WorkerProcess() { stop(); }

  // Starts the process and loads the program, unless it is running. Errors are of kind kRetry.
  [[nodiscard]] Result<void> start();
  // The reply is valid until the next call. Errors: Errc::kLimit if the program ended the process, otherwise of kind kRetry.
  [[nodiscard]] Result<std::string_view> call(const std::string& request);
  // Kills and reaps the process. Returns its wait status.
  int stop();
  // Whether the running process has replied to a call.
  [[nodiscard]] bool has_served() const { return served_; }
  // [any thread]
  void cancel() { cancelled_ = true; }

 protected:
  // Sends the program to a new process. Returns an empty string, or why the program is unusable.
  [[nodiscard]] virtual Result<std::string_view> load() = 0;
  // Explains an end that no outside signal caused. `status` is the wait status.
  [[nodiscard]] virtual Error explain_exit(int status) const = 0;
  // Receives what an unsealed process writes to its standard output and error, in pieces.
  virtual void printed(std::string_view /*text*/) {}

  [[nodiscard]] Result<std::string_view> exchange(const std::string& request);

 private:
  Result<void> spawn();
  void read_output();
  [[nodiscard]] bool has_exited() const;
  [[nodiscard]] Error reap();
  [[nodiscard]] Error interrupted() const;

  WorkerCommand command_;
  pid_t pid_ = -1;
  FileDescriptor socket_;
  FileDescriptor output_;
  FileDescriptor lifeline_;
  std::string reply_;
  bool served_ = false;
  std::atomic<bool> cancelled_ = false;
};

// The record is not at fault, so the caller must retry it.
[[nodiscard]] inline Error worker_unavailable(std::string message) {
  return {Errc::kTimeout, std::move(message)};
}

}  // namespace sluice::transform
