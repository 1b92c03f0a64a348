// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <vector>

#include "core/node/replication/state_writer.hpp"

namespace sluice::node {

// Brings what there is in step with what there should be: a look finds out what differs and carries that out. One follows each notice that
// something has changed, and one comes every interval without any: a notice that is lost costs time, nothing else. One look at a time.
// Everything runs on one shard.
class Reconciler {
 public:
  using Task = std::move_only_function<void()>;
  // Calls its argument when everything that differed is carried out, or will not be for now; inside the call or later.
  using Look = std::function<void(Task)>;

  Reconciler(Look look, StateWriter::After after, std::chrono::nanoseconds interval)
      : look_(std::move(look)), after_(std::move(after)), interval_(interval) {}

  // Looks now, and again an interval after each look that nothing has followed.
  void start();
  void notice();
  // Runs the task once no look is under way or asked for: then nothing differs that was known to.
  void when_in_step(Task task);

 private:
  void begin();
  void finish();

  Look look_;
  StateWriter::After after_;
  std::chrono::nanoseconds interval_;
  bool looking_ = false;
  bool again_ = false;         // there was a notice since the look under way began
  std::vector<Task> waiting_;  // one per blocked caller
};

}  // namespace sluice::node
