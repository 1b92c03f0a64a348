// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/offsets.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "core/partition/epoch.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::store::kafka {

namespace {

constexpr std::chrono::seconds kCommitQueueIdleMax{60};
constexpr std::string_view kForgotten = "forgotten";

// The position when the partition was last assigned.
std::string claim_key(PartitionRef ref, const std::string& sink) {
  return fmt::format("claim/{}/{}", sink, ref.group);
}

std::string seek_key(PartitionRef ref, const std::string& sink) {
  return fmt::format("seek/{}/{}", sink, ref.group);
}

void restart_at(client::GroupPosition& position, Offset offset) {
  position = {position.epoch.next(), offset, offset};
}

}  // namespace

Offsets::Offsets(InternalTopics& internal, Topics& topics)
    : internal_(internal),
      topics_(topics),
      commits_(kCommitQueueIdleMax,
               [this](const std::string& sink, std::monostate, std::vector<Commit>& commits) { commit_all(sink, commits); }) {}

Result<std::shared_ptr<ConsumerGroup>> Offsets::join(const std::string& sink) {
  SLUICE_CHECK(observer(sink));  // connects while the member joins
  SLUICE_TRY(auto member, ConsumerGroup::open(internal_.connection(), internal_.config().name + "." + sink));
  const std::lock_guard lock(mutex_);
  members_[sink] = member;
  return member;
}

Result<std::shared_ptr<ConsumerGroup>> Offsets::observer(const std::string& sink) {
  const std::lock_guard lock(mutex_);
  if (!observers_.contains(sink)) {
    SLUICE_TRY(observers_[sink], ConsumerGroup::open(internal_.connection(), internal_.config().name + "." + sink));
  }
  return observers_[sink];
}

Result<std::shared_ptr<ConsumerGroup>> Offsets::committer(const std::string& sink) {
  std::unique_lock lock(mutex_);
  if (auto member = members_[sink].lock()) return member;
  lock.unlock();
  return observer(sink);
}

// Kafka would expire this position, because the group does not subscribe to its dead letters. The claim row holds it instead.
bool Offsets::is_redrive(const Route& route, const std::string& sink) const {
  return route.partition.topic == internal_.config().topic_prefix + "dlq.dlq." + sink;
}

Result<Offsets::Found> Offsets::load(const Route& route, const std::string& sink) {
  const Table::Row claim = internal_.meta().get(claim_key(route.ref, sink));
  Found found{.exists = claim.revision != 0};
  SLUICE_TRY(found.stored, decode_position(claim.value));
  if (!is_redrive(route, sink)) {
    SLUICE_TRY(const auto group, observer(sink));
    SLUICE_TRY(const auto committed, group->committed(route.partition));
    if (committed.offset >= 0) {
      const auto ours = decode_position(committed.metadata);
      found.exists = true;
      if (ours && !committed.metadata.empty() && route.to_kafka(ours->position.committed_next) == committed.offset) {
        const Epoch epoch = std::max(found.stored.position.epoch, ours->position.epoch);
        found.stored = *ours;
        found.stored.position.epoch = epoch;
      } else {
        restart_at(found.stored.position, route.from_kafka(committed.offset));  // another tool set the offset
      }
    } else if (found.exists) {
      // Kafka expired or deleted the offset. The claim is a lower bound, unless the topic was recreated.
      SLUICE_TRY(const auto end, internal_.admin().offset(route.partition, RD_KAFKA_OFFSET_END));
      if (found.stored.position.committed_next > route.from_kafka(end)) restart_at(found.stored.position, route.base);
      logging::Logger(sink).warn("Kafka has no committed offset for partition {} of {} any more; using offset {}", route.partition.index,
                                 route.partition.topic, found.stored.position.committed_next);
    }
  }
  const Table::Row moved = internal_.meta().get(seek_key(route.ref, sink));
  if (moved.revision <= found.stored.seek_revision) return found;
  found.stored.seek_revision = moved.revision;
  found.exists = moved.value != kForgotten;
  if (!found.exists) return found;
  SLUICE_TRY(const Numbers target, decode_numbers(moved.value, 1));
  restart_at(found.stored.position, Offset(target[0]));
  return found;
}

Result<void> Offsets::save(const std::string& sink, const Updates& updates, bool claims) {
  SLUICE_TRY(const auto group, committer(sink));
  std::map<TopicPartition, ConsumerGroup::Committed> offsets;
  Properties rows;
  for (const auto& [ref, update] : updates) {
    const Route& route = update.route;
    if (claims || is_redrive(route, sink)) rows[claim_key(ref, sink)] = encode_position(update.stored);
    if (is_redrive(route, sink)) continue;
    if (!group->may_commit(route.partition)) {
      return fail(client::Errc::kFenced, fmt::format("partition {} of Kafka topic {} is no longer assigned to this worker",
                                                     route.partition.index, route.partition.topic));
    }
    offsets[route.partition] = {route.to_kafka(update.stored.position.committed_next), encode_position(update.stored)};
  }
  SLUICE_CHECK(group->commit(offsets));  // first, because it is what fences a former member
  SLUICE_CHECK(internal_.meta().put(rows));
  const std::lock_guard lock(mutex_);
  for (const auto& [ref, update] : updates) saved_[claim_key(ref, sink)] = update.stored;
  return {};
}

Result<client::GroupPosition> Offsets::begin_assignment(PartitionRef ref, const BeginAssignment& request) {
  SLUICE_CHECK(internal_.meta().sync());
  SLUICE_TRY(const Route route, topics_.route(ref));
  SLUICE_TRY(Found found, load(route, request.group));
  client::GroupPosition& claimed = found.stored.position;
  SLUICE_CHECK(partition::check_placement(request.group, claimed.epoch, request.placement));
  if (!found.exists) claimed = {claimed.epoch, request.start, request.start};
  claimed.epoch = partition::next_epoch(claimed.epoch, request.placement);
  SLUICE_CHECK(save(request.group, {{ref, {route, found.stored}}}, /*claims=*/true));
  return claimed;
}

Result<std::optional<client::GroupPosition>> Offsets::position(PartitionRef ref, const std::string& sink) {
  SLUICE_TRY(const Route route, topics_.route(ref));
  if (internal_.meta().get(claim_key(ref, sink)).revision == 0 && internal_.meta().get(seek_key(ref, sink)).revision == 0)
    return std::nullopt;
  SLUICE_TRY(const Found found, load(route, sink));
  return found.exists ? std::optional(found.stored.position) : std::nullopt;
}

Result<void> Offsets::seek(PartitionRef ref, const std::string& sink, Offset to) {
  return internal_.meta().put({{seek_key(ref, sink), encode_numbers({to.value()})}});
}

Result<void> Offsets::forget(PartitionRef ref, const std::string& sink) {
  return internal_.meta().put({{seek_key(ref, sink), std::string(kForgotten)}});
}

Result<void> Offsets::import_position(PartitionRef ref, const std::string& sink, client::GroupPosition position) {
  SLUICE_TRY(const Route route, topics_.route(ref));
  position.epoch = partition::counter_of(position.epoch);  // placements start again
  if (position.committed_next < route.base) {
    position.accounting.expired += route.base - position.committed_next;
    position.committed_next = route.base;
  }
  SLUICE_CHECK(load(route, sink));  // waits for the group's coordinator
  return save(sink, {{ref, {route, {position}}}}, /*claims=*/true);
}

void Offsets::commit_async(PartitionRef ref, const CommitOffset& request, Completion<void> done) {
  commits_.push(request.group, {ref, request, std::move(done)});
}

Result<void> Offsets::stage(const Commit& commit, Updates& updates) {
  const CommitOffset& request = commit.request;
  const std::string key = claim_key(commit.ref, request.group);
  SLUICE_TRY(const Route route, topics_.route(commit.ref));
  std::unique_lock lock(mutex_);
  SinkPosition stored = updates.contains(commit.ref) ? updates[commit.ref].stored : saved_[key];
  lock.unlock();
  if (stored.position.epoch < request.epoch) {
    SLUICE_TRY(const Found found, load(route, request.group));
    stored = found.stored;
  }
  SLUICE_TRY(const SinkPosition claim, decode_position(internal_.meta().get(key).value));
  if (request.epoch != std::max(stored.position.epoch, claim.position.epoch) ||
      internal_.meta().get(seek_key(commit.ref, request.group)).revision > stored.seek_revision) {
    return fail(client::Errc::kFenced, fmt::format("sink '{}' was reassigned or moved after epoch {}", request.group, request.epoch));
  }
  if (request.committed_next < stored.position.committed_next) {
    return fail(client::Errc::kCommitBackwards,
                fmt::format("sink '{}' has already committed offset {}", request.group, stored.position.committed_next));
  }
  if (request.accounting.sum() != request.committed_next - stored.position.start_offset) {
    return fail(client::Errc::kAccountingMismatch,
                fmt::format("the counts of sink '{}' do not add up to offset {}", request.group, request.committed_next));
  }
  stored.position.committed_next = request.committed_next;
  stored.position.accounting = request.accounting;
  updates[commit.ref] = {route, stored};
  return {};
}

void Offsets::commit_all(const std::string& sink, std::vector<Commit>& commits) {
  Updates updates;
  std::vector<Commit*> staged;
  for (Commit& commit : commits) {
    if (const auto accepted = stage(commit, updates); accepted) {
      staged.push_back(&commit);
    } else {
      commit.done(accepted);
    }
  }
  const Result<void> saved = save(sink, updates, /*claims=*/false);
  for (Commit* commit : staged) commit->done(saved);
}

}  // namespace sluice::store::kafka
