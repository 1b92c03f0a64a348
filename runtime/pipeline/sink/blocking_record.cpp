// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/blocking_record.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

namespace sluice::pipeline {
namespace {

// A rate limit or a refused login would hit any record.
bool may_be_caused_by_record(const Problem& problem) {
  return problem.http_status != 401 && problem.http_status != 429;
}

}  // namespace

void BlockingRecord::write_failed(client::PartitionRef partition, FailedWrite write) {
  const std::lock_guard lock(mutex_);
  // The failures that single records provoke must not replace the one that a repeated search looks for.
  if (search_ && search_->partition == partition && !write.stops) return;
  failed_.insert_or_assign(partition, std::move(write));
  has_failed_write_ = true;
}

std::optional<FailedRange> BlockingRecord::searched_range(client::PartitionRef partition) const {
  const std::lock_guard lock(mutex_);
  if (!search_ || search_->partition != partition || search_->is_complete || !search_->obstacle.empty()) return std::nullopt;
  return search_->write.range;
}

bool BlockingRecord::claim(UnblockedRecord record, bool is_change_event) {
  const std::lock_guard lock(mutex_);
  // A session may end before it has stored the dead letter, and the next one then claims the same record.
  if (!search_ || (search_->record && search_->record->offset != record.offset)) return false;
  const Problem& sought = search_->write.problem;
  if (record.problem.code != sought.code || record.problem.http_status != sought.http_status) return false;
  if (is_change_event) {
    search_->obstacle =
        fmt::format("offset {} of {}, partition {}, is a change event, and a copy of its table would be wrong without it: {}",
                    record.offset, client::to_string(record.topic), record.partition, record.problem.text);
    changed_.notify_all();
    return false;
  }
  search_->write.range.end = record.offset.next();
  search_->record = std::move(record);
  return true;
}

void BlockingRecord::dead_letter_stored() {
  const std::lock_guard lock(mutex_);
  if (search_ && search_->record) search_->is_stored = true;
}

void BlockingRecord::give_up(std::string obstacle) {
  const std::lock_guard lock(mutex_);
  if (!search_ || search_->record || !search_->obstacle.empty()) return;
  search_->obstacle = std::move(obstacle);
  changed_.notify_all();
}

void BlockingRecord::committed(client::PartitionRef partition, Offset committed_next) {
  if (!has_failed_write_) return;
  const std::lock_guard lock(mutex_);
  if (search_ && search_->partition == partition && committed_next >= search_->write.range.end) {
    search_->is_complete = true;
    changed_.notify_all();
  }
  if (const auto found = failed_.find(partition); found != failed_.end() && committed_next >= found->second.range.end) failed_.erase(found);
  has_failed_write_ = search_ || !failed_.empty();
}

bool BlockingRecord::begin_search() {
  const std::lock_guard lock(mutex_);
  if (search_ || failed_.empty()) return false;
  const auto rank = [](const auto& item) {
    return std::tuple(may_be_caused_by_record(item.second.problem), item.second.stops, item.second.problem.at);
  };
  const auto& [partition, write] = *std::ranges::max_element(failed_, {}, rank);
  search_ = Search{.partition = partition, .write = write};
  if (!may_be_caused_by_record(write.problem)) search_->obstacle = "no record causes its error: " + write.problem.text;
  return true;
}

bool BlockingRecord::wait(std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, timeout, [this] { return search_->is_complete || !search_->obstacle.empty(); });
}

BlockingRecord::Search BlockingRecord::end_search() {
  const std::lock_guard lock(mutex_);
  has_failed_write_ = !failed_.empty();
  return *std::exchange(search_, std::nullopt);
}

void BlockingRecord::forget() {
  const std::lock_guard lock(mutex_);
  if (search_) return;
  failed_.clear();
  has_failed_write_ = false;
}

}  // namespace sluice::pipeline
