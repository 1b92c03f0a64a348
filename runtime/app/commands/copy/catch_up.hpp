// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {

// Checks that the destination of a copy has every change that the source database had committed when wait() began.
// An error counts as not caught up.
class CopyCatchUp {
 public:
  // The references outlive every call.
  CopyCatchUp(pipeline::Supervisor& supervisor, const store::Store& store, const config::ConnectorConfig& sink)
      : supervisor_(supervisor), store_(store), sink_(sink) {}

  // Returns false if the running connectors have not caught up by the deadline.
  [[nodiscard]] bool wait(std::chrono::steady_clock::time_point deadline);
  // Whether all those changes reached the log during wait(), and the sink has committed them. Works after the connectors have stopped.
  [[nodiscard]] bool is_committed() const;

 private:
  [[nodiscard]] bool wait_for_source(std::chrono::steady_clock::time_point deadline);
  [[nodiscard]] Result<void> read_end_offsets();
  [[nodiscard]] bool is_streaming(const std::string& connector) const;

  pipeline::Supervisor& supervisor_;
  const store::Store& store_;
  const config::ConnectorConfig& sink_;
  std::optional<std::vector<client::PartitionInfo>> end_offsets_;
};

}  // namespace sluice::app
