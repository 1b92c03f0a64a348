// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "core/base/result.hpp"

namespace sluice::client {
class Client;
class LeaderClient;
}  // namespace sluice::client

namespace sluice::registry {

class Change;
struct State;

// The registry's state, kept in the topic `_sluice/schemas`. Every node replays that topic and may append to it. Thread-safe.
//
// read() and write() see every change that any node acknowledged before the call. They throw Refusal, and pass on what their callback
// throws. Callbacks run under a lock.
class Store {
 public:
  // Both must outlive the store.
  Store(client::Client& client, client::LeaderClient& leader);
  ~Store();

  void read(const std::function<void(const State&)>& visit);
  // Does not ask the log, so it works without a quorum.
  void read_cached(const std::function<void(const State&)>& visit);
  // Stores the change that `plan` makes, if any. Calls it again if another node's change came first.
  void write(const std::function<void(const State&, Change&)>& plan);
  [[nodiscard]] std::string cluster() const;

  // Makes the next id leave a gap, even if the log has no schema yet. For a stopped node after a restore.
  [[nodiscard]] Result<void> mark_restored();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::registry
