// SPDX-License-Identifier: Apache-2.0
// A sink that completes later, and everything that it may get wrong.
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "runtime/plugin/sink_instance.hpp"
#include "tests/unit/runtime/plugin/scripted_connector.hpp"

namespace sluice::plugin {
namespace {

using ::testing::HasSubstr;

constexpr client::PartitionRef kPartition{GroupId(1)};
constexpr std::uint32_t kRecords = 4;

class SubmissionsTest : public ::testing::Test {
 protected:
  SubmissionsTest() {
    script_.on_submit = [](const auto&, std::uint64_t, const auto&) { return SLUICE_OK; };
    sink_ = *SinkInstance::create(ScriptedConnector::factory(), 0, {.connector_key = "orders_out"});
    host_ = static_cast<const sluice_host_async_complete*>(
        script_.host->get_extension(script_.host->host_data, SLUICE_EXTENSION_ASYNC_COMPLETE));
    EXPECT_TRUE(sink_->open("{}", {}).has_value());
    assign();
  }
  void assign() {
    const Assignment part{
        .ref = kPartition, .topic = {"orders", "events"}, .partition = {}, .incarnation = {}, .epoch = {}, .committed_next = {}};
    EXPECT_TRUE(sink_->assign(std::span(&part, 1), {}).has_value());
  }
  std::uint64_t submit() {
    const auto token = sink_->submit(kPartition, batch_, nullptr, {});
    EXPECT_TRUE(token.has_value()) << token.error().text;
    return token.value_or(0);
  }
  void complete(std::uint64_t token, std::uint32_t first, std::uint32_t count = 1, const sluice_outcome* failure = nullptr) {
    host_->complete(host_->host_data, token, first, count, failure);
  }
  std::string violation() {
    const Completions arrived = sink_->completions();
    if (!arrived.violation) return "";
    EXPECT_EQ(arrived.violation->code, kContractCode);
    EXPECT_EQ(arrived.violation->outcome_class, OutcomeClass::kFatal);
    return arrived.violation->text;
  }

  std::vector<sluice_record> records_{kRecords};
  sluice_batch batch_{.struct_size = sizeof(sluice_batch),
                      .record_stride = sizeof(sluice_record),
                      .cluster_id_low = 0,
                      .cluster_id_high = 0,
                      .stream = {},
                      .topic = {},
                      .partition = 0,
                      .record_count = kRecords,
                      .incarnation = 0,
                      .epoch = 0,
                      .records = records_.data()};
  ScriptedConnector script_;
  std::unique_ptr<SinkInstance> sink_;
  const sluice_host_async_complete* host_ = nullptr;
};

TEST_F(SubmissionsTest, RecordsAreCompletedFromAnyThreadInAnyOrder) {
  ASSERT_TRUE(sink_->completes_later());
  const std::uint64_t first = submit();
  const std::uint64_t second = submit();
  EXPECT_NE(first, second);
  std::thread([&] {
    complete(second, 1, 3);
    const sluice_outcome busy = abi_outcome(SLUICE_CLASS_TRANSIENT, SLUICE_SCOPE_RECORD, "busy");
    complete(first, 2, 1, &busy);
  }).join();
  const Completions arrived = sink_->completions();
  EXPECT_FALSE(arrived.violation);
  ASSERT_EQ(arrived.list.size(), 2U);
  EXPECT_EQ(arrived.list[0].token, second);
  EXPECT_EQ(arrived.list[0].partition, kPartition);
  EXPECT_EQ(arrived.list[0].count, 3U);
  EXPECT_FALSE(arrived.list[0].failure);
  EXPECT_EQ(arrived.list[1].first, 2U);
  EXPECT_EQ(arrived.list[1].failure->text, "busy");
  EXPECT_TRUE(sink_->completions().list.empty());
}

TEST_F(SubmissionsTest, TheMemoryOfABatchLivesUntilItsLastRecordIsDone) {
  auto memory = std::make_shared<int>();
  const std::weak_ptr<int> alive = memory;
  const auto token = sink_->submit(kPartition, batch_, std::move(memory), {});
  complete(*token, 0, 3);
  (void)sink_->completions();
  EXPECT_FALSE(alive.expired());
  complete(*token, 3);
  (void)sink_->completions();
  EXPECT_TRUE(alive.expired());
}

TEST_F(SubmissionsTest, TheMemoryOfABatchLivesUntilThePartitionIsRevokedOrTheSinkIsClosed) {
  for (const bool close : {false, true}) {
    auto memory = std::make_shared<int>();
    const std::weak_ptr<int> alive = memory;
    ASSERT_TRUE(sink_->submit(kPartition, batch_, std::move(memory), {}));
    if (close) sink_->cancel();
    const bool revoked = sink_->revoke(std::span(&kPartition, 1), {}).has_value();
    EXPECT_EQ(revoked, !close);
    EXPECT_EQ(alive.expired(), revoked);
    if (close) {
      EXPECT_TRUE(sink_->close({}));
    } else {
      assign();
    }
    EXPECT_TRUE(alive.expired());
  }
}

TEST_F(SubmissionsTest, ARefusedBatchIsTheHostsAgain) {
  script_.on_submit = [&](const auto&, std::uint64_t, const sluice_outcome_writer& failure) {
    const sluice_outcome away = abi_outcome(SLUICE_CLASS_TRANSIENT, SLUICE_SCOPE_CONNECTOR, "away");
    failure.fail(failure.host_data, &away);
    return SLUICE_FAILED;
  };
  auto memory = std::make_shared<int>();
  const std::weak_ptr<int> alive = memory;
  const auto token = sink_->submit(kPartition, batch_, std::move(memory), {});
  ASSERT_FALSE(token);
  EXPECT_EQ(token.error().text, "away");
  EXPECT_TRUE(alive.expired());
  EXPECT_EQ(violation(), "");
}

TEST_F(SubmissionsTest, ABatchIsNotRefusedWithScopeRecord) {
  script_.on_submit = [&](const auto&, std::uint64_t, const sluice_outcome_writer& failure) {
    const sluice_outcome bad = abi_outcome(SLUICE_CLASS_PERMANENT, SLUICE_SCOPE_RECORD, "bad");
    failure.fail(failure.host_data, &bad);
    return SLUICE_FAILED;
  };
  const auto token = sink_->submit(kPartition, batch_, nullptr, {});
  ASSERT_FALSE(token);
  EXPECT_THAT(token.error().text, HasSubstr("submit refused a whole batch with scope record: bad"));
}

TEST_F(SubmissionsTest, NoRecordIsCompletedTwice) {
  const std::uint64_t token = submit();
  complete(token, 0, 2);
  complete(token, 1, 2);
  EXPECT_EQ(violation(), fmt::format("the sink completed record 1 of batch {} twice", token));
  complete(token, 3);
  EXPECT_TRUE(sink_->completions().list.empty()) << "nothing that it says is believed any more";
}

TEST_F(SubmissionsTest, NoRecordBeyondTheBatchIsCompleted) {
  const std::uint64_t token = submit();
  complete(token, 3, UINT32_MAX);
  EXPECT_THAT(violation(), HasSubstr(fmt::format("completed 4294967295 records from 3 of batch {}, which has 4", token)));
}

TEST_F(SubmissionsTest, AnEmptyCompletionIsNone) {
  complete(submit(), 0, 0);
  EXPECT_THAT(violation(), HasSubstr("completed 0 records"));
}

TEST_F(SubmissionsTest, ABatchThatWasNeverGivenIsNotCompleted) {
  complete(99, 0);
  EXPECT_EQ(violation(), "the sink completed records of batch 99, which it was never given");
}

TEST_F(SubmissionsTest, ABatchThatWasGivenBackIsNotCompleted) {
  const std::uint64_t token = submit();
  ASSERT_TRUE(sink_->revoke(std::span(&kPartition, 1), {}));
  complete(token, 0);
  EXPECT_THAT(violation(), HasSubstr("was already completed, rejected or revoked"));
}

TEST_F(SubmissionsTest, NothingIsCompletedAfterClose) {
  const std::uint64_t token = submit();
  ASSERT_TRUE(sink_->close({}));
  complete(token, 0);
  EXPECT_THAT(violation(), HasSubstr("was already completed, rejected or revoked"));
}

TEST_F(SubmissionsTest, ARefusedBatchHasNoCompletedRecords) {
  script_.on_submit = [&](const auto&, std::uint64_t token, const sluice_outcome_writer& failure) {
    complete(token, 0);
    const sluice_outcome away = abi_outcome(SLUICE_CLASS_TRANSIENT, SLUICE_SCOPE_CONNECTOR, "away");
    failure.fail(failure.host_data, &away);
    return SLUICE_FAILED;
  };
  ASSERT_FALSE(sink_->submit(kPartition, batch_, nullptr, {}));
  EXPECT_THAT(violation(), HasSubstr("refused batch 1, but records of it were completed"));
}

TEST_F(SubmissionsTest, ABrokenOutcomeIsABrokenContract) {
  sluice_outcome unknown = abi_outcome(77, SLUICE_SCOPE_RECORD, "what");
  complete(submit(), 0, 1, &unknown);
  EXPECT_THAT(violation(), HasSubstr("unknown class 77"));
}

}  // namespace
}  // namespace sluice::plugin
