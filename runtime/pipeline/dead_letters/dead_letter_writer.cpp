// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"

#include <tuple>
#include <utility>

#include "runtime/base/logging.hpp"

namespace sluice::pipeline {

bool is_out_of_use(const Error& error) {
  return error.is(client::Errc::kPartitionRefused) || error.is(client::Errc::kPartitionUnavailable) || error.is(client::Errc::kStandsStill);
}

Result<void> DeadLetterWriter::begin(client::PartitionRef partition) {
  const std::lock_guard beginning(begin_mutex_);
  {
    const std::lock_guard lock(mutex_);
    if (partition_ == partition) return {};
  }
  const auto begun = store_->states.begin_source(partition, owner_);
  if (!begun && !is_out_of_use(begun.error())) return fail(begun.error());
  const std::lock_guard lock(mutex_);
  partition_ = partition;
  hold(begun ? *begun : client::BegunSource{});
  return {};
}

void DeadLetterWriter::hold(const client::BegunSource& begun) {
  epoch_ = begun.epoch;
  sequence_ = begun.state ? begun.state->sequence : 0;
}

void DeadLetterWriter::append(client::AppendBatch letters, client::Completion<client::AppendResult> done) {
  // Held for the call too: batches reach the partition in the order of their sequence.
  std::unique_lock lock(mutex_);
  if (epoch_ == Epoch{}) {
    waiting_.push_back({std::move(letters), std::move(done)});
    if (waiting_.size() > 1) return;
    const client::PartitionRef partition = partition_;
    lock.unlock();
    return store_->states.begin_source_async(
        partition, owner_,
        [self = shared_from_this(), partition](const Result<client::BegunSource>& begun) { self->on_begun(partition, begun); });
  }
  if (auto set = letters.set_state({.connector = owner_.source, .sequence = ++sequence_}, epoch_); !set)
    return done(fail(std::move(set).error()));
  store_->writer.append_async(partition_, std::move(letters), std::move(done));
}

void DeadLetterWriter::log_cause(const std::string& code, const std::string& text, std::chrono::nanoseconds now) {
  {
    const std::lock_guard lock(mutex_);
    if (!logged_codes_.admit(code, now)) return;
    std::ignore = logged_codes_.expired(now);
  }
  logging::Logger(owner_.source)
      .warn("records became dead letters: {} ({}) [pipeline.dead_lettered] `sluice dlq list {}` lists them all.", text, code,
            owner_.source);
}

void DeadLetterWriter::on_begun(client::PartitionRef partition, const Result<client::BegunSource>& begun) {
  std::unique_lock lock(mutex_);
  if (begun && partition == partition_) hold(*begun);
  std::vector<Letters> waiting = std::exchange(waiting_, {});
  lock.unlock();
  for (Letters& letters : waiting) {
    if (begun) {
      append(std::move(letters.batch), std::move(letters.done));
    } else {
      letters.done(fail(begun.error()));
    }
  }
}

}  // namespace sluice::pipeline
