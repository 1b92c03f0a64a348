// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/transactions/step_sender.hpp"

#include <algorithm>
#include <utility>

#include "core/client/client.hpp"
#include "core/client/leader_client.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::chrono::milliseconds kStepRetryMax{1000};
constexpr int kSweepRequestsMax = 16;

}  // namespace

template <typename Use>
auto StepSender::guarded(Use use) {
  return [self = shared_from_this(), use = std::move(use)](const auto&... result) {
    const std::lock_guard lock(self->mutex_);
    if (!self->stopped_) use(result...);
  };
}

void StepSender::send(TransactionStep step) {
  guarded([&] { attempt(std::make_shared<Request>(Request{std::move(step)})); })();
}

void StepSender::find_open(std::span<const client::PartitionRef> partitions) {
  guarded([&] {
    for (const client::PartitionRef partition : partitions) {
      if (unanswered_.insert(partition).second) unasked_.push_back(partition);
    }
    for (int i = 0; i < kSweepRequestsMax; ++i) ask_next();
  })();
}

void StepSender::ask_next() {
  if (unasked_.empty()) return;
  const auto request = std::make_shared<Request>(Request{.step = {.partition = unasked_.back()}, .finds_open = true, .asks_next = true});
  unasked_.pop_back();
  attempt(request);
}

void StepSender::stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
}

void StepSender::attempt(const RequestPtr& request) {
  const TransactionStep& step = request->step;
  if (!request->finds_open) {
    return leader_.transact(step.partition, step.op, guarded([this, request](const Result<void>& stored) {
                              stored ? callbacks_.on_delivered(request->step) : retry(request, stored.error());
                            }));
  }
  leader_.open_transactions(step.partition, guarded([this, request](const Result<std::vector<partition::TransactionRef>>& open) {
                              if (!open) return retry(request, open.error());
                              unanswered_.erase(request->step.partition);
                              if (!open->empty()) callbacks_.on_open(request->step.partition, *open);
                              if (std::exchange(request->asks_next, false)) ask_next();
                            }));
}

void StepSender::retry(const RequestPtr& request, const Error& error) {
  const bool is_missing = error.is(client::Errc::kPartitionNotFound);
  request->delay = std::min(2 * request->delay, kStepRetryMax);
  client_.after(request->step.partition, request->delay, guarded([this, request, is_missing] {
                  if (std::exchange(request->asks_next, false)) ask_next();
                  is_missing ? confirm_deletion(request) : attempt(request);
                }));
}

// This node may only be behind the catalog's primary.
void StepSender::confirm_deletion(const RequestPtr& request) {
  leader_.topics(std::nullopt, guarded([this, request](const Result<client::CatalogTopics>& catalog) {
                   const auto has_partition = [&](const metadata::Topic& topic) {
                     return std::ranges::count(topic.groups, request->step.partition.group) != 0;
                   };
                   if (!catalog || std::ranges::any_of(*catalog->topics, has_partition)) return attempt(request);
                   if (!request->finds_open) callbacks_.on_delivered(request->step);
                 }));
}

}  // namespace sluice::kafka_api
