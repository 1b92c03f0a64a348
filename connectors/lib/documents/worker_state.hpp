// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace sluice::documents {

// Gives all workers in this process the same object for a name. It lasts as long as one of them holds it. Thread-safe.
template <typename State>
[[nodiscard]] std::shared_ptr<State> share_among_workers(const std::string& name) {
  static std::mutex mutex;
  static std::map<std::string, std::weak_ptr<State>> states;
  const std::scoped_lock lock(mutex);
  std::shared_ptr<State> state = states[name].lock();
  if (state) return state;
  std::erase_if(states, [](const auto& entry) { return entry.second.expired(); });
  state = std::make_shared<State>();
  states[name] = state;
  return state;
}

}  // namespace sluice::documents
