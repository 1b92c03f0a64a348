// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>
#include <tuple>

#include "runtime/modules/kafka_api/groups/group_log.hpp"
#include "runtime/modules/kafka_api/groups/transactions/transaction_table.hpp"

namespace sluice::kafka_api {

class StepSender;

// Serves the groups and transactions while this node leads their partition. Calls change the table on the caller's thread. The
// coordinator's own thread loads the table, replicates its changes and keeps its time. Thread-safe.
class GroupCoordinator {
 public:
  GroupCoordinator(client::Client& client, client::LeaderClient& leader, const GroupLimits& limits);

  // Calls a method of the GroupTable or the TransactionTable, or replies with kNotCoordinator, kLoadInProgress or kCoordinatorNotAvailable.
  // The reply runs inside this call or on the coordinator's thread. Does not block.
  template <typename Table, typename Parameter, typename T>
  // NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved into the methods that take it by value
  void call(void (Table::*method)(Parameter, GroupReply<T>), std::remove_cvref_t<Parameter> argument,
            std::type_identity_t<GroupReply<T>> reply) {
    std::unique_lock lock(mutex_);
    if (const GroupError error = refusal(); error != GroupError::kNone) {
      lock.unlock();
      return reply(T{.error = error});
    }
    Table& table = std::get<Table&>(std::tie(*table_, table_->groups()));
    (table.*method)(std::forward<Parameter>(argument), std::move(reply));
    finish_call(lock);
  }

  // The groups' partition, if this node has seen it. Does not block.
  [[nodiscard]] std::optional<client::PartitionRef> partition();
  // The next three block.
  [[nodiscard]] Result<std::optional<client::PartitionRef>> find_topic();
  [[nodiscard]] Result<client::PartitionRef> create_topic();
  // Returns when no load is in progress, or after the timeout.
  void await_load(std::chrono::milliseconds timeout);

  // Connections that were opened before this time cannot continue a producer's transactions here. 0 if no producer was loaded.
  [[nodiscard]] Clock::Monotonic stale_before() const { return stale_before_; }
  // Why calls fail on a node that leads the partition.
  [[nodiscard]] std::string problem();
  // Ends the service. The destructor waits for a call to the log, so close the log in between.
  void request_stop() { thread_.request_stop(); }

 private:
  // These three require the lock.
  [[nodiscard]] GroupError refusal();
  void finish_call(std::unique_lock<std::mutex>& lock);
  void wake();

  void remember(client::PartitionRef partition);
  [[nodiscard]] std::optional<GroupLog::Term> current_term(std::optional<client::PartitionRef> partition) const;
  [[nodiscard]] bool holds(const GroupLog::Term& term) const;
  void run(const std::stop_token& stop);
  [[nodiscard]] std::shared_ptr<StepSender> make_sender();
  [[nodiscard]] Result<void> serve(const GroupLog::Term& term, StepSender& sender, const std::stop_token& stop);
  [[nodiscard]] Result<void> replicate(const GroupLog::Term& term, StepSender& sender);
  // Returns false if it must be tried again.
  [[nodiscard]] bool start_sweep(StepSender& sender);
  void clean_up(std::optional<TimestampUs> expire_at);
  void resign();

  client::Client& client_;
  client::LeaderClient& leader_;
  GroupLog log_;
  const GroupLimits limits_;
  std::atomic<Clock::Monotonic> stale_before_{};

  std::mutex mutex_;  // guards the rest
  std::condition_variable_any woken_;
  std::condition_variable loaded_;
  bool has_work_ = false;
  std::optional<client::PartitionRef> partition_;
  std::unique_ptr<TransactionTable> table_;  // null unless loaded; only the thread replaces it
  View view_{};                              // of the table
  bool appending_ = false;
  std::string failure_;  // why the last load or append failed; empty once a load succeeds
  std::jthread thread_;
};

}  // namespace sluice::kafka_api
