// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/state_writer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/log/entry_log.hpp"
#include "core/log/errc.hpp"

namespace sluice::node {

void StateWriter::write(GroupDirectory group, const vsr::StateRecord& record, Done done) {
  const auto [place, is_first] = places_.try_emplace(group, next_.records.size());
  if (is_first) next_.records.push_back({group, {}});
  next_.records[place->second].bytes = vsr::encode_state(group.group, group.incarnation, record);
  next_.waiters.push_back({group, std::move(done)});
  if (!full_) write_next();
}

void StateWriter::write_next() {
  if (under_way_ || next_.records.empty()) return;
  under_way_ = std::make_shared<Batch>(std::exchange(next_, {}));
  places_.clear();
  queue_.submit([&log = log_, batch = under_way_] { return log.append(batch->records); },
                [this](Result<void> outcome) { on_written(std::move(outcome)); });
}

void StateWriter::on_written(Result<void> outcome) {
  const auto batch = std::exchange(under_way_, nullptr);
  if (!outcome && outcome.error().is(sluice::Errc::kNoSpace)) {
    full_ = Error(log::Errc::kStorageFull, outcome.error().message());
    // What came meanwhile is newer, and who waits for it comes later.
    for (StateLog::Record& record : batch->records) {
      if (places_.try_emplace(record.group, next_.records.size()).second) next_.records.push_back(std::move(record));
    }
    std::ranges::move(next_.waiters, std::back_inserter(batch->waiters));
    next_.waiters = std::move(batch->waiters);
    after_(log::kFullRetryInterval, [this] { write_next(); });
    return answer_impatient();
  }
  full_.reset();
  for (Waiter& waiter : batch->waiters) {
    if (waiter.done) waiter.done(outcome);
  }
  write_next();
}

void StateWriter::stop_waiting_for_room(GroupDirectory group) {
  for (Batch* batch : {under_way_.get(), &next_}) {
    if (batch == nullptr) continue;
    for (Waiter& waiter : batch->waiters) waiter.waits_for_room = waiter.waits_for_room && waiter.group != group;
  }
  if (full_) answer_impatient();
}

void StateWriter::answer_impatient() {
  const Error full = *full_;
  std::vector<Done> told;
  for (Waiter& waiter : next_.waiters) {
    if (!waiter.waits_for_room && waiter.done) told.push_back(std::exchange(waiter.done, {}));
  }
  for (Done& done : told) done(fail(full));
}

void StateWriter::forget(GroupDirectory group) {
  for (Batch* batch : {under_way_.get(), &next_}) {
    if (batch == nullptr) continue;
    for (Waiter& waiter : batch->waiters) {
      if (waiter.group == group) waiter.done = {};
    }
  }
}

}  // namespace sluice::node
