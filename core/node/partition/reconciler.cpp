// SPDX-License-Identifier: Apache-2.0
#include "core/node/partition/reconciler.hpp"

#include <utility>

#include "core/base/mutation.hpp"

namespace sluice::node {

void Reconciler::start() {
  notice();
  when_in_step([this] {
    after_(interval_, [this] {
      if (!SLUICE_MUTATED(kLooksOnlyWhenTold)) start();
    });
  });
}

void Reconciler::notice() {
  again_ = true;
  if (!looking_) begin();
}

void Reconciler::when_in_step(Task task) {
  if (!looking_) return task();
  waiting_.push_back(std::move(task));
}

void Reconciler::begin() {
  looking_ = true;
  again_ = false;
  look_([this] { finish(); });
}

void Reconciler::finish() {
  looking_ = false;
  if (again_) return begin();
  for (Task& task : std::exchange(waiting_, {})) task();
}

}  // namespace sluice::node
