// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "connectors/lib/kafka/client_settings.hpp"

namespace sluice::kafka {

using Values = std::vector<std::string>;
inline constexpr int kTestTimeoutMs = 60'000;

inline std::string environment(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  if (value == nullptr) throw std::runtime_error("run this test through kafka_test.py, which starts the broker");
  return value;
}

inline std::string broker_config(const std::string& members) {
  return R"({"brokers":[")" + environment("SLUICE_TEST_KAFKA") + R"("],)" + members + "}";
}

inline Values numbered(int from, int end) {
  Values values;
  for (int i = from; i < end; ++i) values.push_back("value " + std::to_string(i));
  return values;
}

inline Handle<rd_kafka_t> test_producer(Properties properties = {}) {
  ClientSettings settings;
  settings.brokers = {environment("SLUICE_TEST_KAFKA")};
  properties.emplace("max.in.flight", "1");
  return Handle<rd_kafka_t>(rd_kafka_new(RD_KAFKA_PRODUCER, settings.to_conf(properties).release(), nullptr, 0));
}

// A conformance subject whose requests hang while the broker's process is stopped.
template <typename Subject>
class WithStoppableBroker : public Subject {
 public:
  void hang() override {
    signal_broker(SIGSTOP);
    wait_for_effect();
  }
  bool wait_until_hanging(std::chrono::milliseconds /*wait_max*/) override {
    wait_for_effect();
    return true;
  }
  void let_go() override { signal_broker(SIGCONT); }

 private:
  static void signal_broker(int signal) { ASSERT_EQ(::kill(std::stoi(environment("SLUICE_TEST_KAFKA_PID")), signal), 0); }
  // A stopped broker cannot report that a request arrived.
  static void wait_for_effect() { std::this_thread::sleep_for(std::chrono::milliseconds(200)); }
};

// A new topic, accessed without the connectors.
class TestTopic {
 public:
  explicit TestTopic(int partitions = 1, const Properties& options = {}, std::string name = unique_name()) : name_(std::move(name)) {
    create(partitions, options);
  }

  static std::string unique_name() {
    static int count = 0;
    return "t" + std::to_string(::getpid()) + "-" + std::to_string(++count) + "t";
  }
  [[nodiscard]] const std::string& name() const { return name_; }

  void recreate(int partitions = 1) {
    rd_kafka_DeleteTopic_t* topic = rd_kafka_DeleteTopic_new(name_.c_str());
    rd_kafka_DeleteTopics(client_.get(), &topic, 1, nullptr, results_.get());
    rd_kafka_DeleteTopic_destroy(topic);
    const Handle<rd_kafka_event_t> result(rd_kafka_queue_poll(results_.get(), kTestTimeoutMs));
    ASSERT_TRUE(result);
    results_.reset();
    client_ = test_producer();  // the old one remembers the deleted topic
    results_.reset(rd_kafka_queue_new(client_.get()));
    create(partitions, {});
  }

  void grow_to(int partitions) {
    rd_kafka_NewPartitions_t* change = rd_kafka_NewPartitions_new(name_.c_str(), static_cast<std::size_t>(partitions), nullptr, 0);
    rd_kafka_CreatePartitions(client_.get(), &change, 1, nullptr, results_.get());
    rd_kafka_NewPartitions_destroy(change);
    wait_for_leader(partitions - 1);
  }

  void delete_before(std::int64_t offset) {
    const Handle<rd_kafka_topic_partition_list_t> list(rd_kafka_topic_partition_list_new(1));
    rd_kafka_topic_partition_list_add(list.get(), name_.c_str(), 0)->offset = offset;
    rd_kafka_DeleteRecords_t* change = rd_kafka_DeleteRecords_new(list.get());
    rd_kafka_DeleteRecords(client_.get(), &change, 1, nullptr, results_.get());
    rd_kafka_DeleteRecords_destroy(change);
    wait_for_leader(0);
  }

  void produce(const Values& values, int partition = 0) const { produce_with(client_.get(), values, partition); }
  void produce_at(std::string value, std::int64_t timestamp_ms, int partition = 0) const {
    ASSERT_EQ(
        rd_kafka_producev(client_.get(), RD_KAFKA_VTYPE_TOPIC, name_.c_str(), RD_KAFKA_VTYPE_PARTITION, partition, RD_KAFKA_VTYPE_VALUE,
                          value.data(), value.size(), RD_KAFKA_VTYPE_TIMESTAMP, timestamp_ms, RD_KAFKA_VTYPE_END),
        RD_KAFKA_RESP_ERR_NO_ERROR);
    ASSERT_EQ(rd_kafka_flush(client_.get(), kTestTimeoutMs), RD_KAFKA_RESP_ERR_NO_ERROR);
  }
  void produce_with(rd_kafka_t* producer, Values values, int partition = 0) const {
    const Handle<rd_kafka_topic_t> topic(rd_kafka_topic_new(producer, name_.c_str(), nullptr));
    for (std::string& value : values) {
      ASSERT_EQ(rd_kafka_produce(topic.get(), partition, RD_KAFKA_MSG_F_COPY, value.data(), value.size(), nullptr, 0, nullptr), 0);
    }
    ASSERT_EQ(rd_kafka_flush(producer, kTestTimeoutMs), RD_KAFKA_RESP_ERR_NO_ERROR);
  }

  // Reads the topic with kcat, one line per record.
  [[nodiscard]] Values read(const std::string& format = "%s") const {
    const std::string command =
        "kcat -Ceq -X fetch.wait.max.ms=1 -b " + environment("SLUICE_TEST_KAFKA") + " -t " + name_ + " -f '" + format + "\\n'";
    FILE* pipe = ::popen(command.c_str(), "r");  // NOLINT(bugprone-command-processor): the test builds the whole command
    if (pipe == nullptr) throw std::runtime_error("cannot run " + command);
    std::stringstream output;
    for (int c = std::fgetc(pipe); c != EOF; c = std::fgetc(pipe)) output.put(static_cast<char>(c));
    EXPECT_EQ(::pclose(pipe), 0) << command;
    Values lines;
    for (std::string line; std::getline(output, line);) lines.push_back(line);
    return lines;
  }

 private:
  void create(int partitions, const Properties& options) {
    rd_kafka_NewTopic_t* topic = rd_kafka_NewTopic_new(name_.c_str(), partitions, 1, nullptr, 0);
    for (const auto& [key, value] : options) rd_kafka_NewTopic_set_config(topic, key.c_str(), value.c_str());
    rd_kafka_CreateTopics(client_.get(), &topic, 1, nullptr, results_.get());
    rd_kafka_NewTopic_destroy(topic);
    wait_for_leader(partitions - 1);
  }

  // Waits for the result of the admin request, then until the broker serves the partition.
  void wait_for_leader(int partition) {
    rd_kafka_event_t* result = rd_kafka_queue_poll(results_.get(), kTestTimeoutMs);
    ASSERT_NE(result, nullptr);
    EXPECT_EQ(rd_kafka_event_error(result), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_event_destroy(result);
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(kTestTimeoutMs);
    for (std::int64_t low = 0, high = 0; std::chrono::steady_clock::now() < deadline;) {
      const rd_kafka_metadata_t* metadata = nullptr;  // fetched to refresh the client's cache
      ASSERT_EQ(rd_kafka_metadata(client_.get(), 1, nullptr, &metadata, kTestTimeoutMs), RD_KAFKA_RESP_ERR_NO_ERROR);
      rd_kafka_metadata_destroy(metadata);
      if (rd_kafka_query_watermark_offsets(client_.get(), name_.c_str(), partition, &low, &high, kTestTimeoutMs) == 0) return;
    }
    FAIL() << name_ << " has no leader";
  }

  std::string name_;
  Handle<rd_kafka_t> client_ = test_producer();
  Handle<rd_kafka_queue_t> results_{rd_kafka_queue_new(client_.get())};
};

}  // namespace sluice::kafka
