// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <span>

#include "runtime/app/daemon/job_summary.hpp"
#include "runtime/app/exit_code.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::http {
class Router;
}

namespace sluice::app {

// Replaces the progress line and the summary of `run --until-drained`, for a command that runs a job. Calls never overlap.
class JobObserver {
 public:
  virtual ~JobObserver() = default;

  // Called before the connectors start. The references are valid until after_stop() returns.
  [[nodiscard]] virtual Result<void> start(pipeline::Supervisor& supervisor, const store::Store& store) = 0;
  // Called next, with the daemon's routes. A copy of them works until before_stop() returns.
  virtual void connect(const http::Router& router) = 0;
  // Called several times a second while the job runs. Returns false to end the job.
  [[nodiscard]] virtual bool observe(std::span<const pipeline::ConnectorStatus> statuses) = 0;
  // Called once when the job has ended, unless a signal ends it. Returns whether it has succeeded.
  [[nodiscard]] virtual bool conclude(const EndedJob& job) = 0;
  // Called at shutdown while the connectors still run. Its time counts towards the shutdown deadline.
  virtual void before_stop() = 0;
  // Called after the connectors have stopped, while the log is still open.
  virtual void after_stop() = 0;
  // Called after the connectors have stopped, with the daemon's exit code. Returns the exit code of the process.
  [[nodiscard]] virtual ExitCode finish(ExitCode code) = 0;
};

}  // namespace sluice::app
