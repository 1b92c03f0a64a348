// SPDX-License-Identifier: Apache-2.0
// A GroupTable on a log in memory, with a manual clock.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "runtime/modules/kafka_api/groups/state/group_table.hpp"

namespace sluice::kafka_api {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

// Version 0 of a consumer's subscription to one topic, followed by `user_data`.
inline std::string subscription_to(const std::string& topic, const std::string& user_data = "") {
  return std::string("\0\0\0\0\0\1\0", 7) + static_cast<char>(topic.size()) + topic + user_data;
}

inline JoinCall join_call(std::string member_id = "", std::optional<std::string> instance_id = {}) {
  return {.caller = {"g"},
          .member_id = std::move(member_id),
          .protocol_type = "consumer",
          .member = {.instance_id = std::move(instance_id),
                     .client_id = "client",
                     .session_timeout = 10s,
                     .rebalance_timeout = 30s,
                     .protocols = {{"range", subscription_to("shop.orders")}}}};
}

inline OffsetKey orders(std::int32_t partition = 0) {
  return {{"shop", "orders"}, partition};
}

struct GroupBench {
  template <typename T>
  using Slot = std::shared_ptr<std::optional<T>>;

  GroupLimits limits{};
  SeededRandom random{1};
  GroupTime now{.wall = TimestampUs(1'700'000'000'000'000)};
  std::map<ByteVector, ByteVector> log{};  // fully compacted
  std::unique_ptr<GroupTable> table = std::make_unique<GroupTable>(GroupSnapshots(), limits, random, now);

  void store(const GroupRecord& record) {
    if (record.value) {
      log[record.key] = *record.value;
    } else {
      log.erase(record.key);
    }
  }
  [[nodiscard]] GroupSnapshots replay() const {
    GroupSnapshots groups;
    for (const auto& [key, value] : log) EXPECT_TRUE(replay_group_record(key, Bytes(value), groups));
    return groups;
  }
  void flush() {
    GroupTable::Output output = table->take_output();
    for (const GroupRecord& record : output.records) store(record);
    output.replies.deliver();
  }
  // Loses what was not flushed.
  void fail_over() {
    table->abandon().deliver(GroupError::kNotCoordinator);
    table = std::make_unique<GroupTable>(replay(), limits, random, now);
  }
  void advance(std::chrono::milliseconds by) {
    now = {now.monotonic + by, now.wall + by.count() * 1000};
    table->advance(now);
  }
  void pass(std::chrono::milliseconds by) {
    advance(by);
    flush();
  }

  // The slot is filled when the reply comes.
  template <typename Parameter, typename T>
  // NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved into the methods that take it by value
  Slot<T> start(void (GroupTable::*method)(Parameter, GroupReply<T>), std::remove_cvref_t<Parameter> call) {
    const auto slot = std::make_shared<std::optional<T>>();
    ((*table).*method)(std::forward<Parameter>(call), [slot](T result) { *slot = std::move(result); });
    flush();
    return slot;
  }
  template <typename Parameter, typename T>
  T run(void (GroupTable::*method)(Parameter, GroupReply<T>), std::remove_cvref_t<Parameter> call) {
    return start(method, std::move(call))->value();
  }
};

}  // namespace sluice::kafka_api
