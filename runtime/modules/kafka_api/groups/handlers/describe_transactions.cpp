// SPDX-License-Identifier: Apache-2.0
// DescribeTransactions and ListTransactions.
#include <re2/re2.h>

#include "runtime/modules/kafka_api/groups/handlers/transaction_requests.hpp"

namespace sluice::kafka_api {
namespace {

void set_transaction(DescribeTransactionsResponse::TransactionState& out, const DescribeTransactionResult& result) {
  out.error_code = to_code(result.error);
  if (result.error != GroupError::kNone) return;
  const StoredTransaction& stored = result.transaction;
  out.transaction_state = to_string(stored.state);
  out.transaction_timeout_ms = static_cast<std::int32_t>(stored.timeout.count());
  out.transaction_start_time_ms = stored.state == TransactionState::kEmpty ? -1 : stored.started_at.value() / 1000;
  out.producer_id = stored.producer.id;
  out.producer_epoch = stored.producer.epoch;
  for (const auto& [key, partition] : stored.partitions) {
    const std::string name = to_kafka_name(key.topic).value_or("");
    if (out.topics.empty() || out.topics.back().topic != name) out.topics.push_back({.topic = name});
    out.topics.back().partitions.push_back(key.partition);
  }
}

void respond_with_transactions(const Call<ListTransactionsRequest>& call, const ListTransactionsResult& result) {
  // Clients ask every broker, and retry only these two errors.
  const bool retriable = result.error == GroupError::kNone || result.error == GroupError::kLoadInProgress;
  ListTransactionsResponse response{.error_code = retriable ? to_code(result.error) : ErrorCode::kCoordinatorNotAvailable};
  for (const std::string& state : call.request.state_filters) {
    if (std::ranges::count(kTransactionStateNames, state) == 0) response.unknown_state_filters.push_back(state);
  }
  const std::string text = call.request.transactional_id_pattern.value_or("");
  const RE2 pattern(text, RE2::Quiet);
  if (!pattern.ok()) return call.respond({.error_code = ErrorCode::kInvalidRegularExpression});
  for (const auto& [id, producer_id, state] : result.items) {
    if (text.empty() || RE2::FullMatch(id, pattern))
      response.transaction_states.push_back({id, producer_id, std::string(to_string(state))});
  }
  call.respond(response);
}

void list_local_transactions(GroupService service, Call<ListTransactionsRequest> call) {
  const ListTransactionsRequest& request = call.request;
  ListTransactionsCall list{.scope = scope_of(*call.caller),
                            .states = {request.state_filters.begin(), request.state_filters.end()},
                            .producer_ids = {request.producer_id_filters.begin(), request.producer_id_filters.end()}};
  if (request.duration_filter >= 0) list.older_than = std::chrono::milliseconds(request.duration_filter);
  service.coordinator.call(&TransactionTable::list, std::move(list), [call = std::move(call)](ListTransactionsResult result) mutable {
    // Matching many ids would hold up the coordinator's thread.
    const std::shared_ptr<Exchange> exchange = call.exchange;
    exchange->post([call = std::move(call), result = std::move(result)] { respond_with_transactions(call, result); });
  });
}

}  // namespace

void handle_describe_transactions(GroupService service, Call<DescribeTransactionsRequest> call) {
  const auto joint = std::make_shared<JointResponse<DescribeTransactionsRequest>>(std::move(call));
  // Naming an id twice must not multiply its partitions in the response.
  std::set<std::string_view> seen;
  for (const std::string& id : joint->call.request.transactional_ids) {
    if (seen.insert(id).second) joint->response.transaction_states.push_back({.transactional_id = id});
  }
  for (auto& out : joint->response.transaction_states) {
    service.coordinator.call(&TransactionTable::describe, transaction_caller(*joint->call.caller, out.transactional_id, {}),
                             [joint, &out](const DescribeTransactionResult& result) { set_transaction(out, result); });
  }
}

void handle_list_transactions(GroupService service, Call<ListTransactionsRequest> call) {
  with_current_topics(service.broker, std::move(call), [service](Call<ListTransactionsRequest> ready, const TopicSetPtr& topics) {
    const auto topic = topics->hidden.find(group_topic());
    if (topic == topics->hidden.end() || is_coordinated_elsewhere(service.broker, topic->second))
      return respond_with_transactions(ready, {});
    list_local_transactions(service, std::move(ready));
  });
}

}  // namespace sluice::kafka_api
