// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/transactions/coordinators.hpp"

#include <algorithm>

namespace sluice::sim::transactions {
namespace {

constexpr Ms kTick{100};
constexpr Ms kSweepInterval{3000};

}  // namespace

void CoordinatorLog::compact(Offset below) {
  std::map<ByteVector, Offset> newest;
  for (auto at = records.begin(); at != records.end() && at->first < below; ++at) {
    const auto [known, is_new] = newest.try_emplace(at->second.key, at->first);
    if (!is_new) records.erase(std::exchange(known->second, at->first));
  }
}

void CoordinatorTerm::load() {
  if (is_deposed_) return;
  kafka_api::LoadedCoordinator loaded;
  for (const auto& [offset, record] : log_.records)
    loaded.replay(offset, record.key, record.value ? std::optional<Bytes>(*record.value) : std::nullopt).value();
  for (const auto& [id, transaction] : loaded.transactions) {
    if (transaction.stored.is_preparing()) scene_.count("decided transactions that a new coordinator finishes");
  }
  kafka_api::GroupLimits limits;
  limits.transaction_grace = Ms(500);
  limits.transaction_wait = Ms(400);
  const Clock::Monotonic loaded_at = scene_.breaks(BrokenRule::kConnectionsOfEarlierTermsClose) ? Clock::Monotonic() : now().monotonic;
  table_ = std::make_unique<kafka_api::TransactionTable>(std::move(loaded), U128{cluster_, 0}, limits, scene_.random, now(), loaded_at);
  tick();
}

void CoordinatorTerm::resign() {
  is_deposed_ = true;
  if (appending_) appending_->replies.deliver(kafka_api::GroupError::kNotCoordinator);
  if (table_) std::exchange(table_, nullptr)->abandon().deliver(kafka_api::GroupError::kNotCoordinator);
}

kafka_api::TransactionTable* CoordinatorTerm::table() {
  if (table_ && !std::exchange(is_woken_, true)) after(scene_.up_to(2), [this] { replicate(); });
  return table_.get();
}

void CoordinatorTerm::after(Ms delay, Scene::Task task) {
  scene_.after(delay, [this, task = std::move(task)]() mutable {
    if (table_) task();
  });
}

void CoordinatorTerm::tick() {
  if (!table()->advance(now()).empty()) scene_.count("transactions that time out");
  if (now().monotonic >= next_sweep_ && !scene_.breaks(BrokenRule::kCoordinatorSweeps)) {
    next_sweep_ = now().monotonic + kSweepInterval;
    for (std::size_t partition = 0; partition < kPartitions; ++partition) find_open(partition);
  }
  after(kTick, [this] { tick(); });
}

void CoordinatorTerm::replicate() {
  is_woken_ = false;
  if (appending_) return;
  appending_ = table_->take_output();
  std::vector<kafka_api::GroupRecord>& records = appending_->records;
  if (scene_.breaks(BrokenRule::kRepliesWaitForAnAppend)) std::erase(records, kafka_api::marker_record());
  if (scene_.breaks(BrokenRule::kStepsFollowTheirRecords)) {
    for (const kafka_api::TransactionStep& step : appending_->take_steps(log_.end + records.size())) send(step);
  }
  records.empty() ? on_appended() : append(0);
}

void CoordinatorTerm::append(std::size_t from) {
  after(scene_.up_to(scene_.fault("slow appends", 3) ? 500 : 15), [this, from]() mutable {
    if (is_deposed_) {
      scene_.count("appends of a deposed coordinator");
      return after(scene_.up_to(1000), [this] { resign(); });
    }
    const std::vector<kafka_api::GroupRecord>& records = appending_->records;
    while (from < records.size()) {
      const kafka_api::GroupRecord& record = records[from++];
      log_.records.emplace(std::exchange(log_.end, log_.end.next()), record);
      const bool may_split = !record.joins_next || scene_.breaks(BrokenRule::kOffsetsJoinTheDecision);
      if (!may_split || from == records.size() || !scene_.fault("outputs split into batches", 50)) continue;
      return scene_.fault("outputs that are stored in part", 8) ? resign() : append(from);
    }
    if (scene_.fault("appends with an unknown outcome", 1)) return resign();
    // The acknowledgement may arrive after the next term has begun.
    after(scene_.up_to(5), [this, end = log_.end] {
      for (const kafka_api::TransactionStep& step : appending_->take_steps(end)) send(step);
      on_appended();
    });
  });
}

void CoordinatorTerm::on_appended() {
  for (const kafka_api::TransactionStep& step : appending_->take_steps(log_.end)) send(step);
  std::exchange(appending_, std::nullopt)->replies.deliver();
  if (table_->has_work()) (void)table();
}

void CoordinatorTerm::send(const kafka_api::TransactionStep& step) {
  const auto serve = [this, step](const Scene::Reply<bool>& reply) {
    PartitionMachine& machine = machines_.at(step.partition.group.value() - 1);
    if (machine.host() == nullptr || cluster_ != scene_.cluster) return reply(false);
    const partition::TransactionRef& ref = *partition::transaction_of(step.op);
    const auto* known = machine.state()->transactions().find(ref.producer_id);
    const bool is_end = std::holds_alternative<partition::EndTransaction>(step.op);
    if (is_deposed_) scene_.count("steps of a deposed coordinator");
    if (known != nullptr && known->ref.number > ref.number) scene_.count("steps that a later transaction overtook");
    if (is_end && (known == nullptr || known->ref.number < ref.number)) scene_.count("ends before their begin");
    if (step.transactional_id.empty() && known != nullptr && known->is_open() && known->ref.number == ref.number)
      scene_.count("transactions that a sweep aborts");
    machine.host()->propose(step.op, [reply](const Result<node::PartitionView>& stored) { reply(stored.has_value()); });
  };
  scene_.call<bool>(serve, [this, step](std::optional<bool> is_stored) {
    if (!table_) return;
    if (is_stored != true) return after(scene_.up_to(150), [this, step] { send(step); });
    table()->on_delivered(step).deliver();
  });
}

void CoordinatorTerm::find_open(std::size_t partition) {
  using Open = std::optional<std::vector<partition::TransactionRef>>;
  const auto serve = [this, partition](const Scene::Reply<Open>& reply) {
    const partition::PartitionState* state = machines_.at(partition).state();
    if (state == nullptr) return reply(std::nullopt);
    std::vector<partition::TransactionRef> open;
    for (const auto& [id, transaction] : state->transactions().all()) {
      if (transaction.is_open()) open.push_back(transaction.ref);
    }
    reply(std::move(open));
  };
  scene_.call<Open>(serve, [this, partition](std::optional<Open> open) {
    if (!open || !*open) return after(scene_.up_to(300), [this, partition] { find_open(partition); });
    after(scene_.up_to(200), [this, partition, refs = **std::move(open)] { table()->sweep(ref_of(partition), refs); });
  });
}

CoordinatorTerm& Coordinators::on_node(std::size_t node) {
  return *std::ranges::find(terms_.rbegin(), terms_.rend(), node, &CoordinatorTerm::node);
}

void Coordinators::elect() {
  if (!terms_.empty()) {
    CoordinatorTerm& previous = newest();
    previous.depose();
    scene_.after(scene_.up_to(scene_.chance(30) ? 0 : 3000), [&previous] { previous.resign(); });
  }
  CoordinatorTerm& next = terms_.emplace_back(scene_, machines_, log_);
  scene_.after(scene_.up_to(scene_.fault("long elections", 10) ? 1500 : 50), [&next] { next.load(); });
}

void Coordinators::restore(CoordinatorLog log) {
  for (CoordinatorTerm& term : terms_) term.resign();
  log_ = std::move(log);
  elect();
}

}  // namespace sluice::sim::transactions
