// SPDX-License-Identifier: Apache-2.0
// OffsetCommit and TxnOffsetCommit.
#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/groups/handlers/transaction_requests.hpp"

namespace sluice::kafka_api {
namespace {

// A partition that is slow to report its first offset does not hold up the commit for longer.
constexpr std::chrono::milliseconds kFirstOffsetWait{200};

// A commit that waits for its partitions' first offsets, which show whether it passes over deleted records. [connection's thread]
template <typename Request>
struct PendingCommit {
  GroupCoordinator& coordinator;
  Call<Request> call;
  typename Request::Response response{};
  PendingErrors errors{};
  CommitCall commit{};
  std::vector<client::PartitionRef> partitions{};  // by item
  std::size_t awaited = 0;
  bool submitted = false;
};

template <typename Request>
bool knows_committed_topics(const Broker& broker, const TopicSet& topics, const Request& request) {
  return std::ranges::all_of(request.topics, [&](const auto& named) {
    return std::ranges::all_of(named.partitions,
                               [&](const auto& given) { return has_live_partition(broker, topics, named.name, given.partition_index); });
  });
}

std::int32_t generation_of(const OffsetCommitRequest& request) {
  return request.generation_id_or_member_epoch;
}
std::int32_t generation_of(const TxnOffsetCommitRequest& request) {
  return request.generation_id;
}

template <typename Request>
void resolve_commit(PendingCommit<Request>& pending, const TopicSet& topics) {
  const Request& request = pending.call.request;
  pending.commit.from = {group_caller(pending.call), {request.member_id, request.group_instance_id}, generation_of(request)};
  pending.response.topics.reserve(request.topics.size());
  for (const auto& named : request.topics) {
    const auto topic = find_existing_topic(topics, *pending.call.caller, http::Role::kReadOnly, named.name);
    auto& results = pending.response.topics.emplace_back().partitions;
    pending.response.topics.back().name = named.name;
    results.reserve(named.partitions.size());
    for (const auto& given : named.partitions) {
      results.push_back({given.partition_index, topic ? ErrorCode::kUnknownTopicOrPartition : topic.error().code});
      const auto partition = topic ? (*topic)->partition(given.partition_index) : std::nullopt;
      if (!partition) continue;
      pending.errors.add(results.back().error_code);
      pending.partitions.push_back(*partition);
      pending.commit.items.push_back({.key = {(*topic)->stored.name, given.partition_index},
                                      .value = {.incarnation = (*topic)->stored.incarnation,
                                                .offset = given.committed_offset,
                                                .leader_epoch = given.committed_leader_epoch,
                                                .metadata = given.committed_metadata.value_or("")}});
    }
  }
}

template <typename Request>
void submit_commit(const std::shared_ptr<PendingCommit<Request>>& pending) {
  if (std::exchange(pending->submitted, true)) return;
  const auto respond = [pending](const GroupBatchStatus& result) {
    pending->errors.fill(result);
    pending->call.respond(pending->response);
  };
  if constexpr (std::same_as<Request, TxnOffsetCommitRequest>) {
    const Request& request = pending->call.request;
    const Caller& caller = *pending->call.caller;
    call_as_writer(
        pending->coordinator, caller, &TransactionTable::commit_offsets,
        {transaction_caller(caller, request.transactional_id, {request.producer_id, request.producer_epoch}), std::move(pending->commit)},
        respond);
  } else {
    pending->coordinator.call(&GroupTable::commit, std::move(pending->commit), respond);
  }
}

template <typename Request>
void await_first_offsets(const Broker& broker, const std::shared_ptr<PendingCommit<Request>>& pending) {
  pending->awaited = pending->partitions.size();
  if (pending->awaited == 0) return pending->call.respond(pending->response);  // without creating the group
  // The timer belongs to the exchange, which `pending` owns.
  pending->call.exchange->after(kFirstOffsetWait, [weak = std::weak_ptr(pending)] {
    if (const auto alive = weak.lock()) submit_commit(alive);
  });
  for (std::size_t i = 0; i < pending->partitions.size(); ++i) {
    broker.log.current_bounds(pending->partitions[i], [pending, i](const Result<client::OffsetBounds>& bounds) {
      pending->call.exchange->post([pending, i, found = bounds.value_or(client::OffsetBounds{})] {
        if (pending->submitted) return;
        pending->commit.items[i].first_offset = found.first;
        pending->commit.items[i].gaps = found.gaps;
        if (--pending->awaited == 0) submit_commit(pending);
      });
    });
  }
}

template <typename Request>
void handle_commit(GroupService service, Call<Request> call) {
  with_recent_topics(service.broker, std::move(call), std::bind_front(knows_committed_topics<Request>, std::cref(service.broker)),
                     [service](Call<Request> ready, const TopicSetPtr& topics) {
                       const auto pending =
                           std::make_shared<PendingCommit<Request>>(PendingCommit<Request>{service.coordinator, std::move(ready)});
                       resolve_commit(*pending, *topics);
                       if (!service.sinks.sink_of(pending->call.request.group_id)) return await_first_offsets(service.broker, pending);
                       pending->errors.fill({.error = GroupError::kGroupAuthorizationFailed});
                       pending->call.respond(pending->response);
                     });
}

}  // namespace

void handle_offset_commit(GroupService service, Call<OffsetCommitRequest> call) {
  handle_commit(service, std::move(call));
}

void handle_txn_offset_commit(GroupService service, Call<TxnOffsetCommitRequest> call) {
  handle_commit(service, std::move(call));
}

}  // namespace sluice::kafka_api
