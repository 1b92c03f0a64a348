// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/log/write/persist.hpp"

namespace sluice::log {

// How the components of the write path report the end of a job or a wait. The scheduler decides what runs next.
class WriteScheduler {
 public:
  virtual ~WriteScheduler() = default;
  // Starts all work that can start.
  virtual void pump() = 0;
  // A job has ended. A success may end a full-disk condition; lack of space is retried later; any other failure fences the log.
  virtual void on_persisted(Persisted outcome) = 0;
  // Stops the log permanently.
  virtual void fence(Error error) = 0;
};

}  // namespace sluice::log
