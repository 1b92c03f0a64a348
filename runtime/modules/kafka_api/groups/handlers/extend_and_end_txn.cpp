// SPDX-License-Identifier: Apache-2.0
// AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.
#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/groups/handlers/transaction_requests.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::int16_t kProducerFencedVersion = 2;

bool knows_added_partitions(const Broker& broker, const TopicSet& topics, const AddPartitionsToTxnRequest& request) {
  return std::ranges::all_of(request.v3_and_below_topics, [&](const auto& named) {
    return std::ranges::all_of(named.partitions, [&](std::int32_t index) { return has_live_partition(broker, topics, named.name, index); });
  });
}

// As in Kafka, one partition that is unknown or forbidden keeps all of them out.
void add_partitions_to_txn(GroupService service, Call<AddPartitionsToTxnRequest> call, const TopicSet& topics) {
  const AddPartitionsToTxnRequest& request = call.request;
  const std::shared_ptr<const Caller> caller = call.caller;
  ExtendTransactionCall extend{transaction_caller(*caller, request.v3_and_below_transactional_id,
                                                  {request.v3_and_below_producer_id, request.v3_and_below_producer_epoch})};
  AddPartitionsToTxnResponse response;
  bool is_valid = true;
  for (const auto& named : request.v3_and_below_topics) {
    const auto topic = find_existing_topic(topics, *caller, http::Role::kReadWrite, named.name);
    const ErrorCode missing = topic ? ErrorCode::kUnknownTopicOrPartition : topic.error().code;
    auto& results = response.results_by_topic_v3_and_below.emplace_back(named.name).results_by_partition;
    for (const std::int32_t index : named.partitions) {
      const auto partition = topic ? (*topic)->partition(index) : std::nullopt;
      results.push_back({index, partition ? ErrorCode::kOperationNotAttempted : missing});
      if (partition) extend.partitions[{(*topic)->stored.name, index}] = *partition;
      is_valid = is_valid && partition;
    }
  }
  if (!is_valid) return call.respond(response);
  call_as_writer(service.coordinator, *caller, &TransactionTable::extend, std::move(extend),
                 [call = std::move(call), response = std::move(response)](GroupStatus status) mutable {
                   for (auto& topic : response.results_by_topic_v3_and_below) {
                     for (auto& result : topic.results_by_partition)
                       result.partition_error_code = to_transaction_code(status.error, call.version >= kProducerFencedVersion);
                   }
                   call.respond(response);
                 });
}

template <typename Request>
GroupReply<GroupStatus> respond_with_status(Call<Request> call) {
  return [call = std::move(call)](GroupStatus status) {
    call.respond({.error_code = to_transaction_code(status.error, call.version >= kProducerFencedVersion)});
  };
}

}  // namespace

void handle_add_partitions_to_txn(GroupService service, Call<AddPartitionsToTxnRequest> call) {
  with_recent_topics(service.broker, std::move(call), std::bind_front(knows_added_partitions, std::cref(service.broker)),
                     [service](Call<AddPartitionsToTxnRequest> ready, const TopicSetPtr& topics) {
                       add_partitions_to_txn(service, std::move(ready), *topics);
                     });
}

void handle_add_offsets_to_txn(GroupService service, Call<AddOffsetsToTxnRequest> call) {
  const AddOffsetsToTxnRequest& request = call.request;
  const std::shared_ptr<const Caller> caller = call.caller;
  ExtendTransactionCall extend{
      .caller = transaction_caller(*caller, request.transactional_id, {request.producer_id, request.producer_epoch}),
      .group = request.group_id};
  call_as_writer(service.coordinator, *caller, &TransactionTable::extend, std::move(extend), respond_with_status(std::move(call)));
}

void handle_end_txn(GroupService service, Call<EndTxnRequest> call) {
  const EndTxnRequest& request = call.request;
  const std::shared_ptr<const Caller> caller = call.caller;
  EndTransactionCall end{transaction_caller(*caller, request.transactional_id, {request.producer_id, request.producer_epoch}),
                         request.committed};
  call_as_writer(service.coordinator, *caller, &TransactionTable::end, std::move(end), respond_with_status(std::move(call)));
}

}  // namespace sluice::kafka_api
