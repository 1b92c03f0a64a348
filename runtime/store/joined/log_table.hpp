// SPDX-License-Identifier: Apache-2.0
// The open logs of a job set, and which of them has a stream or a connector.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/store/store.hpp"

namespace sluice::store {

// The log with the names that no other one has claimed.
inline constexpr std::uint64_t kDefaultLog = 0;

// One log of a table. Thread-safe.
class JoinedLog {
 public:
  using Topics = std::map<client::TopicName, Incarnation>;

  JoinedLog(std::uint64_t number, std::string name, std::shared_ptr<const Store> store)
      : number_(number), name_(std::move(name)), store_(std::move(store)) {}

  [[nodiscard]] std::uint64_t number() const { return number_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const Store& store() const { return *store_; }
  // Cached, because every idle sink asks for it regularly, which would wake the log's thread.
  [[nodiscard]] Result<Topics> topics();
  // Call it after creating or deleting a topic.
  void forget_topics();

 private:
  std::uint64_t number_;
  std::string name_;
  std::shared_ptr<const Store> store_;
  std::mutex mutex_;
  Topics topics_;
  std::chrono::steady_clock::time_point topics_expire_at_{};
};

// Streams and connectors, in the words of an error message.
class LogNames {
 public:
  void add_connector(const std::string& key);
  // Adds the topic's stream or, for dead letters and secret state, its connector.
  void add_topic(const client::TopicName& topic);
  // Adds the log's topics and stored definitions. Blocks.
  [[nodiscard]] Result<void> add_contents(JoinedLog& log);
  [[nodiscard]] const std::set<std::string>& all() const { return names_; }

 private:
  std::set<std::string> names_;
};

// Thread-safe. The first log that is added is kDefaultLog, and stays.
class LogTable {
 public:
  using Log = std::shared_ptr<JoinedLog>;

  // The log gets a number that no earlier one had. `name` is for messages.
  Log add(std::string name, std::shared_ptr<const Store> store);
  // Also releases its names. Calls in progress still hold the log.
  void remove(std::uint64_t number);
  // Claims all names, or fails if another log has one of them. Blocks.
  [[nodiscard]] Result<void> claim(std::uint64_t number, const LogNames& names);

  // Errors: client::Errc::kStopped if the log was removed.
  [[nodiscard]] Result<Log> find(std::uint64_t number) const;
  [[nodiscard]] std::vector<Log> all() const;
  [[nodiscard]] std::uint64_t log_of_topic(const client::TopicName& topic) const;
  [[nodiscard]] std::uint64_t log_of_connector(const std::string& key) const;

 private:
  [[nodiscard]] std::uint64_t owner_of(const std::string& name) const;

  mutable std::mutex mutex_;
  std::map<std::uint64_t, Log> logs_;
  std::map<std::string, std::uint64_t> owners_;
  std::uint64_t next_number_ = kDefaultLog;
};

}  // namespace sluice::store
