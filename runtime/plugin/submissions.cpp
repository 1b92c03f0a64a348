// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/submissions.hpp"

#include <utility>

#include <fmt/format.h>

namespace sluice::plugin {

Submissions::Submissions(HostTable& host) : host_(host) {
  table_ = {.struct_size = sizeof table_, .reserved = 0, .host_data = this, .complete = &Submissions::on_complete};
}

std::uint64_t Submissions::begin(client::PartitionRef partition, std::uint32_t records, std::shared_ptr<const void> memory) {
  const std::lock_guard lock(mutex_);
  batches_.emplace(++last_token_, Batch{partition, std::move(memory), std::vector<bool>(records), records});
  return last_token_;
}

void Submissions::refused(std::uint64_t token) {
  const std::lock_guard lock(mutex_);
  const auto batch = batches_.find(token);
  if (batch->second.open < batch->second.done.size() && !arrived_.violation) {
    arrived_.violation = contract_violation(fmt::format("submit refused batch {}, but records of it were completed", token));
  }
  batches_.erase(batch);
}

Completions Submissions::take() {
  Completions taken;
  std::vector<std::shared_ptr<const void>> done;  // let go of outside the lock
  const std::lock_guard lock(mutex_);
  taken.list = std::exchange(arrived_.list, {});
  taken.violation = arrived_.violation;
  for (const Completion& completion : taken.list) {
    const auto batch = batches_.find(completion.token);
    if (batch == batches_.end() || batch->second.open > 0) continue;
    done.push_back(std::move(batch->second.memory));
    batches_.erase(batch);
  }
  return taken;
}

void Submissions::give_back(client::PartitionRef partition) {
  const std::lock_guard lock(mutex_);
  std::erase_if(batches_, [&](const auto& batch) { return batch.second.partition == partition; });
}

void Submissions::give_back_all() {
  const std::lock_guard lock(mutex_);
  batches_.clear();
}

void Submissions::on_complete(void* self, std::uint64_t token, std::uint32_t first, std::uint32_t count,
                              const sluice_outcome* failure) noexcept {
  auto& submissions = *static_cast<Submissions*>(self);
  std::optional<Outcome> outcome;
  if (failure != nullptr) outcome = read_outcome(failure, submissions.host_.secrets());
  submissions.complete(token, first, count, std::move(outcome));
}

void Submissions::complete(std::uint64_t token, std::uint32_t first, std::uint32_t count, std::optional<Outcome> failure) {
  {
    const std::lock_guard lock(mutex_);
    if (arrived_.violation) return;  // nothing that it says is believed any more
    const bool is_first = arrived_.list.empty();
    if (auto wrong = misuse(token, first, count)) {
      arrived_.violation = contract_violation(*std::move(wrong));
    } else if (failure && failure->code == kContractCode) {
      arrived_.violation = std::move(failure);
    } else {
      Batch& batch = batches_.at(token);
      for (std::uint32_t i = first; i < first + count; ++i) batch.done[i] = true;
      batch.open -= count;
      arrived_.list.push_back({batch.partition, token, first, count, std::move(failure)});
      if (!is_first) return;  // the worker has been told of the first, and takes them all
    }
  }
  host_.table()->wake(host_.table()->host_data);
}

std::optional<std::string> Submissions::misuse(std::uint64_t token, std::uint32_t first, std::uint32_t count) const {
  if (token == 0 || token > last_token_) return fmt::format("the sink completed records of batch {}, which it was never given", token);
  const auto found = batches_.find(token);
  if (found == batches_.end()) {
    return fmt::format("the sink completed records of batch {}, which was already completed, rejected or revoked", token);
  }
  const Batch& batch = found->second;
  if (count == 0 || first >= batch.done.size() || count > batch.done.size() - first) {
    return fmt::format("the sink completed {} records from {} of batch {}, which has {}", count, first, token, batch.done.size());
  }
  for (std::uint32_t i = first; i < first + count; ++i) {
    if (batch.done[i]) return fmt::format("the sink completed record {} of batch {} twice", i, token);
  }
  return std::nullopt;
}

}  // namespace sluice::plugin
