// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/ends/mismatch_watch.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "core/base/clock.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::seconds kMismatchPollInterval{2};

Result<TopicUse> read_topic_use(const store::Store& store) {
  TopicUse use;
  SLUICE_TRY(use.paused, store.connectors.paused_connectors());
  SLUICE_TRY(const auto topics, store.topics.list_topics());
  const auto is_written = [](const client::PartitionInfo& partition) {
    return partition.refused || partition.first_offset > Offset(0) || partition.records_between(Offset(0), partition.next_offset) > 0;
  };
  for (const client::TopicInfo& topic : topics) {
    if (std::ranges::any_of(topic.partitions, is_written)) use.written.insert(topic.name);
  }
  return use;
}

}  // namespace

void MismatchWatch::watch(const pipeline::DesiredState& desired) {
  std::vector<config::ConnectorConfig> connectors(desired.connectors.size());
  std::ranges::transform(desired.connectors, connectors.begin(), &pipeline::DesiredConnector::config);
  JobEnds ends = reader_.read(daemon_, connectors);
  ends.is_one_off = is_one_off_;
  ends.expects_others = ends.expects_others || !desired.rejected.empty();
  // Listing the topics of a cluster is costly, so there the files alone must raise a suspicion.
  const bool is_open = daemon_.kafka || daemon_.cluster ? !find_mismatches(ends, {}).empty() : may_have_mismatch(ends, {});
  const std::lock_guard lock(mutex_);
  ends_ = is_open ? std::make_shared<const JobEnds>(std::move(ends)) : nullptr;
  if (!is_open) warnings_.clear();
  if (is_open && !is_one_off_ && !is_stopped_ && !thread_.joinable())
    thread_ = std::jthread([this](const std::stop_token& stop) { poll(stop); });
  changed_.notify_all();
}

void MismatchWatch::check() {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const JobEnds> ends = ends_;
  if (!ends) return;
  lock.unlock();
  const auto use = read_topic_use(store_);
  if (!use) return;
  const std::vector<TopicMismatch> found = find_mismatches(*ends, *use);
  const bool is_open = may_have_mismatch(*ends, *use);
  lock.lock();
  if (ends != ends_) return;
  if (!is_open) ends_ = nullptr;
  const auto before = std::exchange(warnings_, {});
  for (const TopicMismatch& mismatch : found) {
    warnings_[mismatch.sink] = {.code = kTopicMismatchCode,
                                .subject = client::to_string(mismatch.input),
                                .text = mismatch.text,
                                .hint = mismatch.hint,
                                .since = before.contains(mismatch.sink) ? before.at(mismatch.sink).since : system_clock().wall()};
  }
}

void MismatchWatch::amend(pipeline::ConnectorStatus& status) const {
  const std::lock_guard lock(mutex_);
  const auto warning = warnings_.find(status.key);
  if (warning == warnings_.end() || status.state == pipeline::State::kPaused) return;
  // A client may have written since the last check.
  const bool has_records = std::ranges::any_of(status.partitions, [&](const pipeline::PartitionStatus& partition) {
    return client::to_string(partition.topic) == warning->second.subject && partition.committed_records() + partition.pending > 0;
  });
  if (!has_records) status.conditions.push_back(warning->second);
}

void MismatchWatch::request_stop() {
  const std::lock_guard lock(mutex_);
  is_stopped_ = true;
  thread_.request_stop();
}

void MismatchWatch::poll(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return ends_ != nullptr; }) && !is_stopped_) {
    const std::shared_ptr<const JobEnds> checked = ends_;
    lock.unlock();
    check();
    lock.lock();
    changed_.wait_for(lock, stop, kMismatchPollInterval, [&] { return ends_ != checked; });
  }
}

}  // namespace sluice::app
