// SPDX-License-Identifier: Apache-2.0
#include <sluice/async_sink.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

#include <sluice/testing/sink_driver.hpp>

#include "tests/abi/archetypes/gate.hpp"

namespace sluice {
namespace {

using testing::ContractViolation;
using testing::ReturnedRecord;
using testing::SinkOf;
using testing::TestPartition;

struct NoSettings {
  static void bind(Binding<NoSettings>& /*b*/) {}
};

// Keeps what it is given for the test to complete.
class HoldingSink final : public AsyncSink {
 public:
  using Config = NoSettings;
  static constexpr Descriptor kDescriptor{.id = "holding_sink", .summary = "Holds what it is given"};
  static inline std::vector<Completion> held;
  static inline bool drops = false;
  static inline bool fails_to_revoke = false;

  HoldingSink(NoSettings /*config*/, Context& /*context*/) {}
  void submit(const Batch& /*batch*/, Completion completion) override {
    if (!drops) held.push_back(std::move(completion));
  }
  void revoke(std::span<const Assignment> /*parts*/) override {
    if (fails_to_revoke) throw ConnectorError("store.away", "away");
  }
};

class AsyncSinkContract : public ::testing::Test {
 protected:
  AsyncSinkContract() {
    HoldingSink::held.clear();
    HoldingSink::drops = false;
    HoldingSink::fails_to_revoke = false;
    EXPECT_FALSE(sink_->open());
    EXPECT_FALSE(sink_->assign({part_}).failure);
  }
  ~AsyncSinkContract() override { HoldingSink::held.clear(); }
  Completion submit(std::vector<std::string> payloads) {
    EXPECT_FALSE(sink_->write(part_, payloads).failure);
    return HoldingSink::held.back();
  }
  static Outcome busy() { return TransientError("store.busy", "busy").outcome(); }

  SinkOf<HoldingSink> sink_;
  TestPartition part_;
};

TEST_F(AsyncSinkContract, IsDurableAsFarAsAllIsCompleted) {
  const Completion first = submit({"a", "b"});
  const Completion second = submit({"c", "d"});
  second.deliver_rest();
  first.deliver(1);
  EXPECT_TRUE(sink_->take_returned().empty());
  EXPECT_EQ(sink_->accepted_next(part_), 4U);
  EXPECT_EQ(sink_->durable_next(part_), 0U);
  first.deliver(0);
  EXPECT_FALSE(sink_->flush());
  EXPECT_EQ(sink_->durable_next(part_), 4U);
}

TEST_F(AsyncSinkContract, BehindAFailureNothingIsWantedUntilThePartitionIsTakenAnew) {
  submit({"a", "b", "c"}).fail(1, busy());
  EXPECT_TRUE(HoldingSink::held[0].wanted(0));
  EXPECT_FALSE(HoldingSink::held[0].wanted(2));
  EXPECT_FALSE(sink_->write(part_, std::vector<std::string>{"d"}).failure);
  EXPECT_EQ(HoldingSink::held.size(), 1U) << "a batch that came after the failure is nothing that the sink need know of";
  HoldingSink::held[0].deliver(0);
  HoldingSink::held.clear();
  std::vector<std::uint64_t> offsets;
  for (const ReturnedRecord& record : sink_->take_returned()) {
    EXPECT_EQ(record.failure.has_value(), record.offset == 1);
    offsets.push_back(record.offset);
  }
  EXPECT_EQ(offsets, (std::vector<std::uint64_t>{1, 2, 3}));
  EXPECT_EQ(sink_->durable_next(part_), 1U);
  EXPECT_TRUE(submit({"b again"}).wanted());
}

TEST_F(AsyncSinkContract, APermanentFailureConcernsNoOther) {
  const Completion first = submit({"a", "b"});
  first.fail(0, RecordError("store.refused", "no").outcome());
  EXPECT_TRUE(first.wanted(1));
  first.deliver_rest();
  const std::vector<ReturnedRecord> returned = sink_->take_returned();
  ASSERT_EQ(returned.size(), 1U);
  EXPECT_EQ(returned[0].failure->text, "no");
  EXPECT_EQ(sink_->durable_next(part_), 2U);
}

TEST_F(AsyncSinkContract, ARecordIsCompletedOnce) {
  const Completion first = submit({"a", "b"});
  first.deliver(0);
  first.deliver(0);
  EXPECT_THROW((void)sink_->flush(), ContractViolation);
}

TEST_F(AsyncSinkContract, ABatchThatNobodyCompletesIsAFatalError) {
  HoldingSink::drops = true;
  EXPECT_FALSE(sink_->write(part_, std::vector<std::string>{"a", "b"}).failure);
  const std::vector<ReturnedRecord> returned = sink_->take_returned();
  ASSERT_FALSE(returned.empty());
  ASSERT_TRUE(returned[0].failure);
  EXPECT_EQ(returned[0].failure->outcome_class, OutcomeClass::kFatal);
  EXPECT_NE(returned[0].failure->text.find("released a batch"), std::string::npos);
}

TEST_F(AsyncSinkContract, WhatWasGivenBackIsNotCompleted) {
  const Completion late = submit({"a"});
  EXPECT_FALSE(sink_->close());
  EXPECT_FALSE(late.wanted());
  late.deliver_rest();
  EXPECT_NO_THROW(sink_.host().throw_if_violated());
}

TEST_F(AsyncSinkContract, ARevokeWaitsForWhoeverStillReadsABatch) {
  submit({"a"});
  bool read = false;
  std::thread reader([&] {
    while (HoldingSink::held.front().wanted()) std::this_thread::yield();
    read = true;
    HoldingSink::held.clear();
  });
  EXPECT_FALSE(sink_->revoke({part_}));
  EXPECT_TRUE(read);
  reader.join();
}

TEST_F(AsyncSinkContract, APartitionIsTakenAnewAlsoAfterAFailedRevoke) {
  HoldingSink::fails_to_revoke = true;
  EXPECT_TRUE(sink_->revoke({part_}));
  ASSERT_FALSE(sink_->assign({part_}).failure);
  EXPECT_TRUE(submit({"a"}).wanted());
}

TEST_F(AsyncSinkContract, ACancelEndsTheWaitOfARevoke) {
  const Completion kept = submit({"a"});
  std::thread canceller([&] {
    while (kept.wanted()) std::this_thread::yield();
    sink_->cancel();
  });
  const std::optional<Outcome> revoked = sink_->revoke({part_});
  canceller.join();
  ASSERT_TRUE(revoked);
  EXPECT_EQ(revoked->outcome_class, OutcomeClass::kCancelled);
}

// Stores on a thread of its own, record by record.
class ThreadedSink final : public AsyncSink {
 public:
  using Config = NoSettings;
  static constexpr Descriptor kDescriptor{.id = "threaded_sink", .summary = "Stores on a thread of its own"};
  static inline std::function<void(const std::string&, std::stop_token)> store;

  ThreadedSink(NoSettings /*config*/, Context& context) : context_(context) {}
  void open() override {
    thread_ = std::thread([this] { run(); });
  }
  void submit(const Batch& batch, Completion completion) override {
    const std::scoped_lock lock(mutex_);
    queue_.push_back({batch, std::move(completion)});
    changed_.notify_one();
  }
  void close() override {
    {
      const std::scoped_lock lock(mutex_);
      ending_ = true;
      changed_.notify_one();
    }
    thread_.join();
  }

 private:
  struct Item {
    Batch batch;
    Completion completion;
  };
  void run() {
    std::unique_lock lock(mutex_);
    for (;;) {
      changed_.wait(lock, [this] { return ending_ || !queue_.empty(); });
      if (ending_) return;
      const Item item = std::move(queue_.front());
      queue_.pop_front();
      lock.unlock();
      for (std::uint32_t i = 0, size = item.batch.size(); i < size && item.completion.wanted(i); ++i) put(item, i);
      lock.lock();
    }
  }
  void put(const Item& item, std::uint32_t index) {
    try {
      store(std::string(item.batch[index].payload_or_empty()), context_.stop());
      item.completion.deliver(index);
    } catch (const OutcomeError& failed) {
      if (item.completion.wanted(index)) item.completion.fail(index, failed.outcome());
    }
  }

  Context& context_;
  std::thread thread_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Item> queue_;
  bool ending_ = false;
};

class ThreadedSinkSubject : public archetypes::GatedSubject<ThreadedSink> {
 public:
  ThreadedSinkSubject() {
    ThreadedSink::store = [this](const std::string& payload, const std::stop_token& stop) {
      gate_.pass(stop);
      if (payload == refused_) throw RecordError("store.refused", "the store refuses the record");
      const std::scoped_lock lock(mutex_);
      stored_.push_back(payload);
    };
  }
  std::vector<std::string> stored() override {
    const std::scoped_lock lock(mutex_);
    return stored_;
  }
  void refuse(const std::string& payload) override { refused_ = payload; }

 private:
  std::mutex mutex_;
  std::vector<std::string> stored_;
  std::string refused_ = "none";
};

SLUICE_SINK_CONFORMANCE(ThreadedSinkConformance, ThreadedSinkSubject);

}  // namespace
}  // namespace sluice
