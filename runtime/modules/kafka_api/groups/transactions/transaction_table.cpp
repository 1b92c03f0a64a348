// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/transactions/transaction_table.hpp"

#include <algorithm>
#include <utility>

namespace sluice::kafka_api {
namespace {

// Fencing raises the epoch once more, so no producer gets this one.
constexpr std::int16_t kFencingEpochMax = INT16_MAX;

// An estimate of the memory, and an upper bound of the record's size.
std::size_t transaction_bytes(const std::string& id, const StoredTransaction& stored) {
  constexpr std::size_t kIdOverhead = 384;
  constexpr std::size_t kItemOverhead = 128;
  const auto key_bytes = [](const OffsetKey& key) { return kItemOverhead + key.topic.stream.size() + key.topic.topic.size(); };
  std::size_t bytes = kIdOverhead + id.size();
  for (const std::string& stream : stored.scope.streams) bytes += kItemOverhead + stream.size();
  for (const auto& [key, partition] : stored.partitions) bytes += key_bytes(key);
  // The record of a committed offset repeats its group.
  for (const auto& [group, offsets] : stored.offsets) {
    bytes += kItemOverhead + group.size();
    for (const auto& [key, offset] : offsets) bytes += key_bytes(key) + group.size() + offset.metadata.size();
  }
  return bytes;
}

partition::TransactionRef ref_of(const StoredTransaction& stored) {
  return {stored.producer.id, stored.producer.epoch, stored.number};
}

}  // namespace

std::vector<TransactionStep> TransactionTable::Output::take_steps(Offset end) {
  std::vector<TransactionStep> out;
  for (auto& [step, decision] : std::exchange(steps_, {})) {
    if (decision) std::get<partition::EndTransaction>(step.op).decision = end - (records.size() - *decision);
    out.push_back(std::move(step));
  }
  return out;
}

TransactionTable::TransactionTable(LoadedCoordinator loaded, U128 cluster_id, const GroupLimits& limits, Random& random, GroupTime now,
                                   Clock::Monotonic loaded_at)
    : groups_(std::move(loaded.groups), limits, random, now), context_(groups_.context()), cluster_id_(cluster_id) {
  groups_.set_pending(*this);
  while (!loaded.transactions.empty()) {
    auto next = loaded.transactions.extract(loaded.transactions.begin());
    // An earlier coordinator may have served the repeat of any request on an earlier connection.
    KnownTransaction known{std::move(next.mapped().stored), {loaded_at, loaded_at}};
    const auto at = transactions_.emplace_hint(transactions_.end(), std::move(next.key()), std::move(known));
    bytes_ += transaction_bytes(at->first, at->second);
    if (at->second.state == TransactionState::kOngoing || at->second.is_preparing()) resume(at, next.mapped().record);
  }
}

void TransactionTable::resume(Transactions::iterator at, Offset record) {
  const StoredTransaction& stored = at->second;
  if (stored.is_preparing()) return send_ends(at, record, std::nullopt);
  if (stored.cluster_id != cluster_id_) return decide(at, /*commits=*/false, /*fences=*/true);
  const std::chrono::microseconds age(std::max<std::int64_t>(context_.now.wall - stored.started_at, 0));
  const auto left = std::max<std::chrono::microseconds>(stored.timeout - age, context_.limits.transaction_grace);
  active_[at->first].deadline = context_.now.monotonic + left;
  for (const auto& [group, offsets] : stored.offsets) ids_by_group_[group].insert(at->first);
  for (const auto& [key, partition] : stored.partitions) send_begin(at, partition);
}

TransactionTable::Lookup TransactionTable::find(const TransactionCaller& caller, GroupError if_missing) {
  confirm_ = true;
  const auto at = transactions_.find(caller.transactional_id);
  if (caller.transactional_id.empty() || caller.transactional_id.size() > context_.limits.name_bytes)
    return {GroupError::kInvalidRequest, at};
  if (at == transactions_.end()) return {if_missing, at};
  return {caller.scope.covers(at->second.scope) ? GroupError::kNone : GroupError::kTransactionalIdAuthorizationFailed, at};
}

TransactionTable::Lookup TransactionTable::find_current(const TransactionCaller& caller, Clock::Monotonic Connections::* oldest) {
  const auto [error, at] = find(caller, GroupError::kInvalidProducerIdMapping);
  if (error != GroupError::kNone) return {error, at};
  if (at->second.producer.id != caller.producer.id) return {GroupError::kInvalidProducerIdMapping, at};
  const bool is_current =
      at->second.producer == caller.producer && caller.producer.epoch < kFencingEpochMax && at->second.cluster_id == cluster_id_;
  if (!is_current) return {GroupError::kProducerFenced, at};
  if (caller.connected_at < at->second.connections.*oldest) return {GroupError::kStaleConnection, at};
  at->second.connections.*oldest = caller.connected_at;
  return {GroupError::kNone, at};
}

// Only a new id can exceed the total, so the producers that exist can always go on.
GroupError TransactionTable::check_size(const std::string& id, const StoredTransaction* before, const StoredTransaction& after) const {
  const std::size_t bytes = transaction_bytes(id, after);
  const std::size_t total_max = context_.limits.all_transactions_bytes * (before != nullptr ? 2 : 1);
  return bytes <= context_.limits.transaction_bytes && bytes_ + bytes <= total_max ? GroupError::kNone : GroupError::kPolicyViolation;
}

void TransactionTable::store(Transactions::iterator at, StoredTransaction next) {
  bytes_ = bytes_ - transaction_bytes(at->first, at->second) + transaction_bytes(at->first, next);
  next.updated_at = context_.now.wall;
  const bool is_same_producer = next.producer == at->second.producer;  // no request of a new epoch can be delayed yet
  at->second = {std::move(next), is_same_producer ? at->second.connections : Connections{}};
  completed_.erase(at->first);
  dirty_.insert(at->first);
}

ProducerIdentity TransactionTable::next_producer(const StoredTransaction& stored) {
  if (stored.producer.id >= 0 && stored.cluster_id == cluster_id_ && stored.producer.epoch < kFencingEpochMax - 1)
    return {stored.producer.id, static_cast<std::int16_t>(stored.producer.epoch + 1)};
  return {static_cast<std::int64_t>(context_.random.next() >> 1), 0};
}

void TransactionTable::init_producer(InitProducerCall call, GroupReply<InitProducerResult> reply) {
  auto [error, at] = find(call.caller, GroupError::kNone);
  const std::string id = call.caller.transactional_id;
  const ProducerIdentity running = call.caller.producer;
  if (error == GroupError::kNone && (call.timeout.count() <= 0 || call.timeout > context_.limits.transaction_timeout_max))
    error = GroupError::kInvalidTransactionTimeout;
  if (error == GroupError::kNone && at == transactions_.end()) {
    error = check_size(id, nullptr, {.scope = call.caller.scope});
    if (error == GroupError::kNone) {
      at = transactions_.try_emplace(id).first;
      bytes_ += transaction_bytes(id, at->second);
    }
  } else if (error == GroupError::kNone && running.id >= 0) {
    const bool is_known = at->second.cluster_id == cluster_id_ && (running == at->second.producer || running == at->second.previous);
    if (!is_known) error = GroupError::kProducerFenced;
  }
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);

  StoredTransaction& stored = at->second;
  const bool is_repeated = running.id >= 0 && running == stored.previous && stored.producer.epoch < kFencingEpochMax;
  if (is_repeated && call.caller.connected_at < at->second.connections.of_transactions)
    return context_.outbox.refuse(std::move(reply), GroupError::kStaleConnection);
  if (stored.state == TransactionState::kOngoing && !is_repeated) {
    stored.previous = running;
    decide(at, /*commits=*/false, /*fences=*/true);
    return init_producer(std::move(call), std::move(reply));
  }
  if (stored.is_preparing()) {
    auto again = [this, call = std::move(call), reply = std::move(reply)](GroupError outcome, GroupOutbox& replies) mutable {
      outcome == GroupError::kNone ? init_producer(std::move(call), std::move(reply)) : replies.refuse(std::move(reply), outcome);
    };
    active_.at(id).waiters.push_back({.deadline = context_.now.monotonic + context_.limits.transaction_wait, .resume = std::move(again)});
    return;
  }
  // A delayed repeat must not undo a commit, or a transaction in progress.
  if (!is_repeated || stored.state == TransactionState::kCompleteAbort) {
    // An administrator who fences a producer must not lock its key out.
    StreamScope scope = stored.producer.id < 0 ? std::move(call.caller.scope) : stored.scope;
    store(at, {.cluster_id = cluster_id_,
               .producer = is_repeated ? stored.producer : next_producer(stored),
               .previous = running,
               .scope = std::move(scope),
               .timeout = call.timeout,
               .number = stored.number});
  }
  context_.outbox.add(std::move(reply), InitProducerResult{.producer = stored.producer});
}

void TransactionTable::extend(const ExtendTransactionCall& call, GroupReply<GroupStatus> reply) {
  const auto [error, at] = find_current(call.caller);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  if (at->second.is_preparing()) return context_.outbox.refuse(std::move(reply), GroupError::kConcurrentTransactions);
  StoredTransaction next = at->second;
  const bool starts = next.state != TransactionState::kOngoing;
  if (starts) {
    next.state = TransactionState::kOngoing;
    next.started_at = context_.now.wall;
    ++next.number;
  }
  std::vector<client::PartitionRef> added;
  for (const auto& [key, partition] : call.partitions) {
    // The partition of a recreated topic replaces the deleted one.
    if (std::exchange(next.partitions[key], partition) != partition) added.push_back(partition);
  }
  if (call.group) next.offsets.try_emplace(*call.group);
  if (const GroupError full = check_size(at->first, &at->second, next); full != GroupError::kNone)
    return context_.outbox.refuse(std::move(reply), full);

  if (starts) active_[at->first].deadline = context_.now.monotonic + next.timeout;
  if (call.group) ids_by_group_[*call.group].insert(at->first);
  if (const StoredTransaction& before = at->second; next != before) store(at, std::move(next));
  for (const client::PartitionRef partition : added) send_begin(at, partition);
  if (call.partitions.empty()) return context_.outbox.add(std::move(reply), GroupStatus{});
  reply_after_steps(at->first, !added.empty(), std::move(reply));
}

void TransactionTable::commit_offsets(TransactionCommitCall call, GroupReply<GroupBatchStatus> reply) {
  auto [error, at] = find_current(call.caller, &Connections::of_offsets);
  const std::string& group = call.commit.from.caller.group;
  if (error == GroupError::kProducerFenced) error = GroupError::kInvalidProducerEpoch;  // no version of the request has the newer code
  if (error == GroupError::kNone && !at->second.offsets.contains(group)) error = GroupError::kInvalidTransactionState;
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  GroupBatchStatus result = groups_.admit_pending(call.commit);
  StoredTransaction next = at->second;
  for (std::size_t i = 0; i < result.items.size(); ++i) {
    if (result.items[i] == GroupError::kNone) next.offsets[group][call.commit.items[i].key] = std::move(call.commit.items[i].value);
  }
  if (check_size(at->first, &at->second, next) != GroupError::kNone)
    return context_.outbox.refuse(std::move(reply), GroupError::kInvalidCommitOffsetSize);
  store(at, std::move(next));
  context_.outbox.add(std::move(reply), std::move(result));
}

void TransactionTable::end(const EndTransactionCall& call, GroupReply<GroupStatus> reply) {
  using enum TransactionState;
  const auto [error, at] = find_current(call.caller);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  const bool decides = at->second.state == kOngoing;
  if (decides) decide(at, call.commits, /*fences=*/false);
  const TransactionState state = at->second.state;
  if (call.commits ? state != kPrepareCommit && state != kCompleteCommit : state != kPrepareAbort && state != kCompleteAbort)
    return context_.outbox.refuse(std::move(reply), GroupError::kInvalidTransactionState);
  reply_after_steps(at->first, decides, std::move(reply));
}

void TransactionTable::reply_after_steps(const std::string& id, bool caused_steps, GroupReply<GroupStatus> reply) {
  const auto active = active_.find(id);
  if (active == active_.end() || active->second.awaited.empty()) return context_.outbox.add(std::move(reply), GroupStatus{});
  active->second.waiters.push_back({context_.now.monotonic + context_.limits.transaction_wait, caused_steps,
                                    [reply = std::move(reply)](GroupError outcome, GroupOutbox& replies) mutable {
                                      replies.add(std::move(reply), GroupStatus{outcome});
                                    }});
}

void TransactionTable::send_begin(Transactions::iterator at, client::PartitionRef partition) {
  active_.at(at->first).awaited.insert(partition);
  decided_.steps_.push_back({{at->first, partition, partition::BeginTransaction{ref_of(at->second), at->first}}});
}

void TransactionTable::send_ends(Transactions::iterator at, Offset decision, std::optional<std::size_t> decision_index) {
  const partition::EndTransaction end{ref_of(at->second), at->second.state == TransactionState::kPrepareCommit, decision};
  Active& active = active_[at->first];
  for (const auto& [key, partition] : at->second.partitions) {
    active.awaited.insert(partition);
    decided_.steps_.push_back({{at->first, partition, end}, decision_index});
  }
  if (active.awaited.empty()) complete(at);
}

// The offsets are stored with the decision and never again, because a repeat after a failover could overwrite a later commit.
void TransactionTable::decide(Transactions::iterator at, bool commits, bool fences) {
  Active& active = active_[at->first];
  active.awaited.clear();
  for (Waiter& waiter : std::exchange(active.waiters, {})) waiter.resume(GroupError::kConcurrentTransactions, context_.outbox);

  StoredTransaction next = at->second;
  std::vector<GroupRecord>& records = decided_.records;
  const std::size_t first = records.size();
  for (auto& [group, offsets] : std::exchange(next.offsets, {})) {
    if (commits) groups_.store_decided(group, std::move(offsets), records);
    if (const auto ids = ids_by_group_.find(group); ids != ids_by_group_.end() && ids->second.erase(at->first) != 0 && ids->second.empty())
      ids_by_group_.erase(ids);
  }
  for (GroupRecord& record : std::span(records).subspan(first)) record.joins_next = true;
  next.state = commits ? TransactionState::kPrepareCommit : TransactionState::kPrepareAbort;
  if (fences) ++next.producer.epoch;
  store(at, std::move(next));
  dirty_.erase(at->first);
  records.push_back(transaction_record(at->first, &at->second));
  send_ends(at, Offset(0), records.size() - 1);
}

// A coordinator that does not find this record only repeats the ends.
void TransactionTable::complete(Transactions::iterator at) {
  StoredTransaction next = at->second;
  next.state = next.state == TransactionState::kPrepareCommit ? TransactionState::kCompleteCommit : TransactionState::kCompleteAbort;
  next.partitions.clear();
  store(at, std::move(next));
  completed_.insert(dirty_.extract(at->first));
  active_.erase(at->first);
}

GroupOutbox TransactionTable::on_delivered(const TransactionStep& step) {
  GroupOutbox ready;
  const auto active = active_.find(step.transactional_id);
  if (active == active_.end()) return ready;
  const auto at = transactions_.find(step.transactional_id);
  const bool is_end = std::holds_alternative<partition::EndTransaction>(step.op);
  if (*partition::transaction_of(step.op) != ref_of(at->second) || is_end != at->second.is_preparing()) return ready;
  if (active->second.awaited.erase(step.partition) == 0 || !active->second.awaited.empty()) return ready;
  std::vector<Waiter> waiters = std::exchange(active->second.waiters, {});
  if (is_end) complete(at);
  for (Waiter& waiter : waiters) {
    confirm_ = confirm_ || !waiter.caused_steps;
    waiter.resume(GroupError::kNone, waiter.caused_steps ? ready : context_.outbox);
  }
  return ready;
}

// The partition showed these as open before the next output confirms the leadership, and a begin follows its record. So if no active
// transaction matches, it is either complete, and a further end changes nothing, or no coordinator will ever end it.
void TransactionTable::sweep(client::PartitionRef partition, std::span<const partition::TransactionRef> open) {
  std::map<std::int64_t, const StoredTransaction*> by_producer;
  for (const auto& [id, active] : active_) {
    const StoredTransaction& stored = transactions_.at(id);
    by_producer.emplace(stored.producer.id, &stored);
  }
  for (const partition::TransactionRef& ref : open) {
    const auto known = by_producer.find(ref.producer_id);
    if (known != by_producer.end() && known->second->number == ref.number &&
        std::ranges::any_of(known->second->partitions, [&](const auto& item) { return item.second == partition; }))
      continue;
    confirm_ = true;
    decided_.steps_.push_back({{.partition = partition, .op = partition::EndTransaction{.transaction = ref}}});
  }
}

std::vector<std::string> TransactionTable::advance(GroupTime now) {
  groups_.advance(now);
  std::vector<std::string> expired;
  for (auto& [id, active] : active_) {
    const auto first_left = std::ranges::find_if(active.waiters, [&](const Waiter& waiter) { return waiter.deadline > now.monotonic; });
    for (Waiter& waiter : std::span(active.waiters.begin(), first_left))
      waiter.resume(GroupError::kConcurrentTransactions, context_.outbox);
    active.waiters.erase(active.waiters.begin(), first_left);
    if (active.deadline <= now.monotonic && transactions_.at(id).state == TransactionState::kOngoing) expired.push_back(id);
  }
  for (const std::string& id : expired) {
    const auto at = transactions_.find(id);
    at->second.previous = at->second.producer;  // it may ask for the new epoch, as in Kafka 4
    decide(at, /*commits=*/false, /*fences=*/true);
  }
  return expired;
}

void TransactionTable::expire_ids(TimestampUs now) {
  // Flink takes a new id for each subtask and checkpoint, which can fill the table within a week.
  const bool is_crowded = bytes_ > context_.limits.all_transactions_bytes / 4 * 3;
  const std::chrono::microseconds retention = context_.limits.transactional_id_retention / (is_crowded ? 7 : 1);
  const TimestampUs idle_since = now - retention.count();
  std::erase_if(transactions_, [&](const auto& item) {
    if (item.second.updated_at > idle_since || active_.contains(item.first)) return false;
    bytes_ -= transaction_bytes(item.first, item.second);
    dirty_.insert(item.first);
    return true;
  });
}

std::set<OffsetKey> TransactionTable::pending_keys(const std::string& group) const {
  std::set<OffsetKey> keys;
  const auto ids = ids_by_group_.find(group);
  if (ids == ids_by_group_.end()) return keys;
  for (const std::string& id : ids->second) {
    for (const auto& [key, offset] : transactions_.at(id).offsets.at(group)) keys.insert(key);
  }
  return keys;
}

void TransactionTable::supersede(const std::string& group, const OffsetKey& key, const CommittedOffset* value) {
  const auto ids = ids_by_group_.find(group);
  if (ids == ids_by_group_.end()) return;
  for (const std::string& id : ids->second) {
    StoredTransaction& stored = transactions_.at(id);
    if (!stored.offsets.at(group).contains(key)) continue;
    // A decision without this offset must not be stored before the commit that replaced it.
    decided_.records.push_back(offset_record(group, key, value));
    bytes_ -= transaction_bytes(id, stored);
    stored.offsets.at(group).erase(key);
    bytes_ += transaction_bytes(id, stored);
    dirty_.insert(id);
  }
}

void TransactionTable::describe(const TransactionCaller& caller, GroupReply<DescribeTransactionResult> reply) {
  const auto [error, at] = find(caller, GroupError::kTransactionalIdNotFound);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  context_.outbox.add(std::move(reply), DescribeTransactionResult{.transaction = at->second});
}

// Flink aborts the transactions that this lists, so it must not miss one.
void TransactionTable::list(const ListTransactionsCall& call, GroupReply<ListTransactionsResult> reply) {
  confirm_ = true;
  ListTransactionsResult result;
  for (const auto& [id, stored] : transactions_) {
    if (!call.scope.covers(stored.scope) || (!call.states.empty() && !call.states.contains(to_string(stored.state)))) continue;
    if (!call.producer_ids.empty() && !call.producer_ids.contains(stored.producer.id)) continue;
    if (call.older_than && (context_.now.wall - stored.started_at) / 1000 <= call.older_than->count()) continue;
    result.items.push_back({id, stored.producer.id, stored.state});
  }
  context_.outbox.add(std::move(reply), std::move(result));
}

bool TransactionTable::has_work() const {
  return confirm_ || groups_.has_records() || !dirty_.empty() || !decided_.records.empty() || !decided_.steps_.empty();
}

// The decisions come first, so the records that follow them hold the newest values.
TransactionTable::Output TransactionTable::take_output() {
  Output output = std::exchange(decided_, {});
  GroupTable::Output of_groups = groups_.take_output();
  output.replies = std::move(of_groups.replies);
  std::ranges::move(of_groups.records, std::back_inserter(output.records));
  dirty_.merge(std::exchange(completed_, {}));
  for (const std::string& id : std::exchange(dirty_, {})) {
    const auto at = transactions_.find(id);
    output.records.push_back(transaction_record(id, at == transactions_.end() ? nullptr : &at->second));
  }
  if (std::exchange(confirm_, false) && output.records.empty()) output.records.push_back(marker_record());
  return output;
}

GroupOutbox TransactionTable::abandon() {
  for (auto& [id, active] : active_) {
    for (Waiter& waiter : std::exchange(active.waiters, {})) waiter.resume(GroupError::kNotCoordinator, context_.outbox);
  }
  return groups_.abandon();
}

}  // namespace sluice::kafka_api
