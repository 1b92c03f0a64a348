// SPDX-License-Identifier: Apache-2.0
#include "runtime/store/joined/log_table.hpp"

#include <string_view>

#include <fmt/format.h>

namespace sluice::store {
namespace {

std::string claimed_connector(std::string_view key) {
  return fmt::format("the connector `{}`", key);
}

// The topics of the stream `dlq` are named PURPOSE.KEY.
std::string claimed_topic(const client::TopicName& topic) {
  if (topic.stream == "dlq") return claimed_connector(topic.topic.substr(topic.topic.rfind('.') + 1));
  return fmt::format("the stream `{}`", topic.stream);
}

}  // namespace

Result<JoinedLog::Topics> JoinedLog::topics() {
  const std::lock_guard lock(mutex_);
  if (const auto now = std::chrono::steady_clock::now(); now >= topics_expire_at_) {
    SLUICE_TRY(topics_, store_->topics.topic_incarnations());
    // A change that timed out may take effect after forget_topics().
    topics_expire_at_ = now + client::kOperationDeadline;
  }
  return topics_;
}

void JoinedLog::forget_topics() {
  const std::lock_guard lock(mutex_);
  topics_expire_at_ = {};
}

void LogNames::add_connector(const std::string& key) {
  names_.insert(claimed_connector(key));
}

void LogNames::add_topic(const client::TopicName& topic) {
  names_.insert(claimed_topic(topic));
}

Result<void> LogNames::add_contents(JoinedLog& log) {
  SLUICE_TRY(const auto topics, log.topics());
  for (const auto& [topic, incarnation] : topics) add_topic(topic);
  SLUICE_TRY(const auto definitions, log.store().definitions.definition_revisions());
  for (const auto& [key, revision] : definitions) add_connector(key);
  return {};
}

LogTable::Log LogTable::add(std::string name, std::shared_ptr<const Store> store) {
  const std::lock_guard lock(mutex_);
  const std::uint64_t number = next_number_++;
  return logs_[number] = std::make_shared<JoinedLog>(number, std::move(name), std::move(store));
}

void LogTable::remove(std::uint64_t number) {
  const std::lock_guard lock(mutex_);
  logs_.erase(number);
  std::erase_if(owners_, [&](const auto& owner) { return owner.second == number; });
}

Result<void> LogTable::claim(std::uint64_t number, const LogNames& names) {
  if (number == kDefaultLog) return {};
  SLUICE_TRY(const Log default_log, find(kDefaultLog));
  LogNames unclaimed;
  SLUICE_CHECK(unclaimed.add_contents(*default_log));
  const std::lock_guard lock(mutex_);
  if (!logs_.contains(number)) return fail(client::Errc::kStopped, "the job's log is closed");
  for (const std::string& name : names.all()) {
    const auto owner = owners_.find(name);
    if (owner == owners_.end() ? !unclaimed.all().contains(name) : owner->second == number) continue;
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("{} belongs to {}; jobs share topics only in the `connectors_dir` of a sluice.toml", name,
                            logs_.at(owner == owners_.end() ? kDefaultLog : owner->second)->name()));
  }
  for (const std::string& name : names.all()) owners_[name] = number;
  return {};
}

Result<LogTable::Log> LogTable::find(std::uint64_t number) const {
  const std::lock_guard lock(mutex_);
  const auto found = logs_.find(number);
  if (found == logs_.end()) return fail(client::Errc::kStopped, "the job's log is closed");
  return found->second;
}

std::vector<LogTable::Log> LogTable::all() const {
  const std::lock_guard lock(mutex_);
  std::vector<Log> logs;
  logs.reserve(logs_.size());
  for (const auto& [number, log] : logs_) logs.push_back(log);
  return logs;
}

std::uint64_t LogTable::log_of_topic(const client::TopicName& topic) const {
  return owner_of(claimed_topic(topic));
}

std::uint64_t LogTable::log_of_connector(const std::string& key) const {
  return owner_of(claimed_connector(key));
}

std::uint64_t LogTable::owner_of(const std::string& name) const {
  const std::lock_guard lock(mutex_);
  const auto found = owners_.find(name);
  return found == owners_.end() ? kDefaultLog : found->second;
}

}  // namespace sluice::store
