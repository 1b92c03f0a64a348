// SPDX-License-Identifier: Apache-2.0
#include "retry_order.hpp"

#include <fmt/format.h>

#include <utility>

namespace sluice::s3 {

RetryOrder::RetryOrder(ObjectStore& store, Context& context, std::string state_key)
    : store_(store), context_(context), state_key_(std::move(state_key)), stored_(store.get(state_key_).value_or("")), order_(stored_) {}

mirror::UpsertOrder::Event RetryOrder::event_of(const Batch& batch, const Record& record, const Upserter::Scope& scope, JsonValue row) {
  const auto name_of = [](const auto& log) { return fmt::format("{} {} {}", log.cluster_id_high, log.cluster_id_low, log.incarnation); };
  const sluice_origin* const origin = record.abi().origin;
  key_ = scope.directory + '\0' + key_text(row, scope.key);
  log_ = origin != nullptr ? name_of(*origin) : name_of(batch.abi());
  return {.key = key_,
          .log = log_,
          .partition = scope.partition,
          .offset = origin != nullptr ? origin->offset : record.offset(),
          .is_retried = origin != nullptr};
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
    context_.log(LogLevel::kInfo,
                 fmt::format("skipped the retried record at offset {}, because {} has a newer row", event.offset, scope.directory));
    return false;
  }
  constexpr const char* kCode = "s3.retry_order";
  if (decision == Decision::kUnorderedRetry && !context_.lasting_condition(kCode, scope.directory).is_open()) {
    context_.raise_condition({.code = kCode,
                              .subject = scope.directory,
                              .text = "a retried dead letter may have replaced a newer row in " + scope.directory,
                              .hint = "Compare the retried rows with the source, or read them again."});
    context_.sync_conditions();
  }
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
