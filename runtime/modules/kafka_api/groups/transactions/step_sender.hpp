// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <vector>

#include "runtime/modules/kafka_api/groups/transactions/transaction_types.hpp"

namespace sluice::client {
class Client;
class LeaderClient;
}  // namespace sluice::client

namespace sluice::kafka_api {

// Carries the requests of one coordinator's term to the partitions, and repeats each until it succeeds or its partition is deleted.
// No call blocks. Thread-safe; create it with make_shared.
class StepSender : public std::enable_shared_from_this<StepSender> {
 public:
  // Both run on a shard's thread.
  struct Callbacks {
    std::function<void(const TransactionStep&)> on_delivered;
    std::function<void(client::PartitionRef, std::span<const partition::TransactionRef>)> on_open;
  };

  StepSender(client::Client& client, client::LeaderClient& leader, Callbacks callbacks)
      : client_(client), leader_(leader), callbacks_(std::move(callbacks)) {}

  void send(TransactionStep step);
  // Reports the open transactions of each partition that has any. It asks a few at a time, and none again while it has not responded.
  void find_open(std::span<const client::PartitionRef> partitions);
  // Afterwards the sender uses neither the callbacks nor the clients.
  void stop();

 private:
  struct Request {
    TransactionStep step;
    bool finds_open = false;
    bool asks_next = false;  // the next partition is asked after the first attempt
    std::chrono::milliseconds delay{10};
  };
  using RequestPtr = std::shared_ptr<Request>;

  // Returns a completion that calls `use` under the lock, unless the sender has stopped.
  template <typename Use>
  auto guarded(Use use);
  void ask_next();
  void attempt(const RequestPtr& request);
  void retry(const RequestPtr& request, const Error& error);
  void confirm_deletion(const RequestPtr& request);

  client::Client& client_;
  client::LeaderClient& leader_;
  const Callbacks callbacks_;
  std::recursive_mutex mutex_;  // the log may complete a request inside the call
  bool stopped_ = false;
  std::set<client::PartitionRef> unanswered_;
  std::vector<client::PartitionRef> unasked_;
};

}  // namespace sluice::kafka_api
