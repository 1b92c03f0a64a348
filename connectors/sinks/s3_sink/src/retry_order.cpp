// SPDX-License-Identifier: Apache-2.0
#include "retry_order.hpp"

#include <utility>

namespace sluice::s3 {

RetryOrder::RetryOrder(ObjectStore& store, Context& context, std::string state_key)
    : store_(store), context_(context), state_key_(std::move(state_key)), stored_(store.get(state_key_).value_or("")), order_(stored_) {}

mirror::UpsertOrder::Event RetryOrder::event_of(const Batch& batch, const Record& record, const Upserter::Scope& scope, JsonValue row) {
  key_ = scope.directory + '\0' + key_text(row, scope.key);
  return positions_.event_of(batch, record, key_);
}

void RetryOrder::reject(const Batch& batch, const Record& record, const Upserter::Scope& scope, JsonValue row) {
  if (scope.key.empty()) return;
  order_.reject(event_of(batch, record, scope, row));
}

bool RetryOrder::admit(const Batch& batch, const Record& record, const Upserter::Scope& scope, JsonValue row) {
  using Decision = mirror::UpsertOrder::Decision;
  if (scope.key.empty() || (!record.is_redriven() && !order_.has_rejections())) return true;
  const mirror::UpsertOrder::Event event = event_of(batch, record, scope, row);
  const Decision decision = order_.admit(event);
  if (decision == Decision::kSkip) {
    upserts::log_skipped_retry(context_, record, scope.directory);
    return false;
  }
  if (decision == Decision::kUnorderedRetry) upserts::report_unordered_retry(context_, "s3.retry_order", scope.directory);
  if (event.is_retried) save();  // another partition's writer uploads the row
  return true;
}

void RetryOrder::forget() {
  order_ = mirror::UpsertOrder();
  save();
}

void RetryOrder::save() {
  std::string text = order_.encode();
  if (text == stored_) return;
  store_.put(state_key_, text);
  stored_ = std::move(text);
}

}  // namespace sluice::s3
