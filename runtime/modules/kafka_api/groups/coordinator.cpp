// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/coordinator.hpp"

#include <pthread.h>

#include "core/client/leader_client.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/kafka_api/groups/transactions/step_sender.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::chrono::milliseconds kGroupTick{100};
constexpr std::chrono::seconds kGroupRetryDelay{1};
constexpr std::chrono::minutes kGroupCleanupInterval{1};
// Consumers get this long to return before a new coordinator expires their groups.
constexpr std::chrono::minutes kGroupExpiryGrace{10};
constexpr std::chrono::hours kTransactionSweepInterval{1};
constexpr std::chrono::seconds kTransactionSweepRetry{5};

// The time of one term. It starts at zero and skips stalls of the process or its disk, during which members could not send heartbeats.
class TermClock {
 public:
  [[nodiscard]] GroupTime now() const { return {elapsed_, system_clock().wall()}; }
  // Returns false if less than half a tick has passed.
  bool advance() {
    const Clock::Monotonic time = system_clock().monotonic();
    if (time - last_ < kGroupTick / 2) return false;
    elapsed_ += std::min<Clock::Monotonic>(time - std::exchange(last_, time), 5 * kGroupTick);
    return true;
  }
  // The wall time without forward steps since the start of the term, so that a wrong clock deletes no offsets.
  [[nodiscard]] TimestampUs steady_wall() const {
    return std::min(system_clock().wall(), started_ + std::chrono::duration_cast<std::chrono::microseconds>(elapsed_).count());
  }

 private:
  TimestampUs started_ = system_clock().wall();
  Clock::Monotonic last_ = system_clock().monotonic();
  Clock::Monotonic elapsed_{};
};

}  // namespace

GroupCoordinator::GroupCoordinator(client::Client& client, client::LeaderClient& leader, const GroupLimits& limits)
    : client_(client), leader_(leader), log_(client, leader), limits_(limits), thread_([this](const std::stop_token& stop) {
        run(stop);
      }) {}

std::optional<client::PartitionRef> GroupCoordinator::partition() {
  const std::lock_guard lock(mutex_);
  return partition_;
}

Result<std::optional<client::PartitionRef>> GroupCoordinator::find_topic() {
  if (const auto known = partition()) return known;
  SLUICE_TRY(const auto found, log_.find());
  if (found) remember(*found);
  return found;
}

Result<client::PartitionRef> GroupCoordinator::create_topic() {
  if (const auto known = partition()) return *known;
  SLUICE_TRY(const client::PartitionRef created, log_.create());
  remember(created);
  return created;
}

void GroupCoordinator::await_load(std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  loaded_.wait_for(lock, timeout, [this] { return refusal() != GroupError::kLoadInProgress; });
}

std::string GroupCoordinator::problem() {
  const std::lock_guard lock(mutex_);
  if (partition_) {
    if (const auto leadership = leader_.leadership(*partition_); !leadership) return leadership.error().message();
  }
  return failure_.empty() ? "it is loading the groups" : failure_;
}

GroupError GroupCoordinator::refusal() {
  if (!partition_) {
    wake();  // another node may just have created the topic
    return GroupError::kNotCoordinator;
  }
  const auto leadership = leader_.leadership(*partition_);
  if (!leadership) return GroupError::kCoordinatorNotAvailable;
  if (!leadership->is_local) return GroupError::kNotCoordinator;
  if (table_ && leadership->view == view_) return GroupError::kNone;
  return failure_.empty() ? GroupError::kLoadInProgress : GroupError::kCoordinatorNotAvailable;
}

void GroupCoordinator::finish_call(std::unique_lock<std::mutex>& lock) {
  if (appending_ || table_->has_work()) return wake();
  GroupOutbox replies = table_->groups().take_output().replies;
  lock.unlock();
  replies.deliver();
}

void GroupCoordinator::wake() {
  has_work_ = true;
  woken_.notify_one();
}

void GroupCoordinator::remember(client::PartitionRef partition) {
  const std::lock_guard lock(mutex_);
  partition_ = partition;
  wake();
}

std::optional<GroupLog::Term> GroupCoordinator::current_term(std::optional<client::PartitionRef> partition) const {
  if (!partition) return std::nullopt;
  const auto leadership = leader_.leadership(*partition);
  return leadership && leadership->is_local ? std::optional(GroupLog::Term{*partition, leadership->view}) : std::nullopt;
}

bool GroupCoordinator::holds(const GroupLog::Term& term) const {
  const auto current = current_term(term.partition);
  return current && current->view == term.view;
}

void GroupCoordinator::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "sluice-groups");
  while (!stop.stop_requested()) {
    const auto found = find_topic().value_or(std::nullopt);
    std::string failure;
    if (const auto term = current_term(found)) {
      const std::shared_ptr<StepSender> sender = make_sender();
      const Result<void> served = serve(*term, *sender, stop);
      sender->stop();
      resign();
      if (!served && holds(*term) && !stop.stop_requested()) failure = served.error().to_string();
    }
    if (!failure.empty()) logging::Logger().error("consumer groups are unavailable: {}: {}", client::to_string(group_topic()), failure);
    std::unique_lock lock(mutex_);
    failure_ = std::move(failure);
    loaded_.notify_all();
    const std::chrono::milliseconds pause = found && failure_.empty() ? kGroupTick : kGroupRetryDelay;
    woken_.wait_for(lock, stop, pause, [this] { return std::exchange(has_work_, false) && failure_.empty(); });
  }
}

// The sender has requests only while the term's table is loaded.
std::shared_ptr<StepSender> GroupCoordinator::make_sender() {
  const auto on_delivered = [this](const TransactionStep& step) {
    std::unique_lock lock(mutex_);
    GroupOutbox replies = table_->on_delivered(step);
    if (table_->has_work()) wake();
    lock.unlock();
    replies.deliver();
  };
  const auto on_open = [this](client::PartitionRef partition, std::span<const partition::TransactionRef> open) {
    const std::lock_guard lock(mutex_);
    table_->sweep(partition, open);
    wake();
  };
  return std::make_shared<StepSender>(client_, leader_, StepSender::Callbacks{on_delivered, on_open});
}

Result<void> GroupCoordinator::serve(const GroupLog::Term& term, StepSender& sender, const std::stop_token& stop) {
  SLUICE_TRY(LoadedCoordinator stored, log_.load(term));
  logging::Logger().info("this node coordinates the consumer groups; loaded {} group(s) and {} transactional id(s)", stored.groups.size(),
                         stored.transactions.size());
  TermClock clock;
  const Clock::Monotonic loaded_at = system_clock().monotonic();
  if (!stored.transactions.empty()) stale_before_ = loaded_at;
  auto table =
      std::make_unique<TransactionTable>(std::move(stored), leader_.cluster_id(), limits_, system_random(), clock.now(), loaded_at);
  {
    const std::lock_guard lock(mutex_);
    table_ = std::move(table);
    view_ = term.view;
    has_work_ = true;
    failure_.clear();
    loaded_.notify_all();
  }
  Clock::Monotonic next_cleanup = kGroupCleanupInterval;
  Clock::Monotonic next_sweep{};
  while (!stop.stop_requested() && holds(term)) {
    std::vector<std::string> timed_out;
    {
      std::unique_lock lock(mutex_);
      woken_.wait_for(lock, stop, kGroupTick, [this] { return std::exchange(has_work_, false); });
      if (clock.advance()) timed_out = table_->advance(clock.now());
    }
    for (const std::string& id : timed_out)
      logging::Logger().info("aborting the Kafka transaction `{}`: it was open for longer than transaction.timeout.ms",
                             clean_text(id, 249));
    if (const Clock::Monotonic elapsed = clock.now().monotonic; elapsed >= next_cleanup) {
      next_cleanup = elapsed + kGroupCleanupInterval;
      clean_up(elapsed >= kGroupExpiryGrace ? std::optional(clock.steady_wall()) : std::nullopt);
    }
    SLUICE_CHECK(replicate(term, sender));
    if (const Clock::Monotonic elapsed = clock.now().monotonic; elapsed >= next_sweep)
      next_sweep = elapsed + (start_sweep(sender) ? kTransactionSweepInterval : kTransactionSweepRetry);
  }
  return {};
}

bool GroupCoordinator::start_sweep(StepSender& sender) {
  const auto partitions = log_.user_partitions();
  if (partitions && leader_.feature_level() >= metadata::FeatureLevel::kTransactions) sender.find_open(*partitions);
  return partitions.has_value();
}

// After a failure `appending_` stays set, so that no call replies from the table before resign() drops it.
Result<void> GroupCoordinator::replicate(const GroupLog::Term& term, StepSender& sender) {
  std::unique_lock lock(mutex_);
  TransactionTable::Output output = table_->take_output();
  appending_ = !output.records.empty();
  lock.unlock();
  const Result<Offset> stored = log_.append(term, output.records);
  if (!stored) {
    output.replies.deliver(holds(term) ? GroupError::kCoordinatorNotAvailable : GroupError::kNotCoordinator);
    return fail(stored.error());
  }
  lock.lock();
  appending_ = false;
  lock.unlock();
  for (TransactionStep& step : output.take_steps(*stored)) sender.send(std::move(step));
  output.replies.deliver();
  return {};
}

void GroupCoordinator::clean_up(std::optional<TimestampUs> expire_at) {
  const auto catalog = log_.catalog();
  std::vector<std::string> expired;
  {
    const std::lock_guard lock(mutex_);
    if (catalog) table_->groups().drop_deleted_topics(*catalog);
    if (expire_at) expired = table_->groups().expire_groups(*expire_at);
    if (expire_at) table_->expire_ids(*expire_at);
  }
  for (const std::string& id : expired) {
    logging::Logger().info("deleting consumer group '{}' and its offsets: it was unused for longer than kafka_api.offsets_retention", id);
  }
}

void GroupCoordinator::resign() {
  std::unique_lock lock(mutex_);
  const std::unique_ptr<TransactionTable> table = std::move(table_);
  appending_ = false;
  lock.unlock();
  if (table) table->abandon().deliver(GroupError::kNotCoordinator);
}

}  // namespace sluice::kafka_api
