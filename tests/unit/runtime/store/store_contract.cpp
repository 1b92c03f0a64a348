// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/runtime/store/store_contract.hpp"

#include <algorithm>
#include <future>

namespace sluice::store {
namespace {

using Payloads = std::vector<std::string>;

client::AppendBatch contract_batch(const Payloads& payloads) {
  client::AppendBatch batch;
  for (const std::string& payload : payloads) {
    RecordView record;
    record.payload = as_bytes(payload);
    EXPECT_TRUE(batch.add(record));
  }
  return batch;
}

client::AppendBatch batch_with_state(const Payloads& payloads, Epoch epoch, std::uint64_t sequence) {
  client::AppendBatch batch = contract_batch(payloads);
  EXPECT_TRUE(batch.set_state({.connector = "in", .sequence = sequence}, epoch));
  return batch;
}

template <typename T>
Completion<T> completing(std::future<Result<T>>& reply) {
  std::promise<Result<T>> promise;
  reply = promise.get_future();
  return [promise = std::move(promise)](Result<T> result) mutable { promise.set_value(std::move(result)); };
}

template <typename T>
testing::AssertionResult fails_with(client::Errc code, const Result<T>& result) {
  if (!result && result.error().is(code)) return testing::AssertionSuccess();
  return testing::AssertionFailure() << (result ? "it succeeded" : result.error().to_string());
}

}  // namespace

void StoreContract::SetUp() {
  back_end_ = GetParam()();
  const auto created = store().topics.create_topic(topic_, {});
  ASSERT_TRUE(created) << created.error().to_string();
  partition_ = created->partitions.at(0).ref;
}

Result<client::AppendResult> StoreContract::append(client::AppendBatch batch) {
  return store().writer.append(partition_, std::move(batch));
}

Result<void> StoreContract::commit(Epoch epoch, std::uint64_t next, std::uint64_t delivered) {
  std::future<Result<void>> reply;
  store().offsets.commit_async(partition_, {"out", epoch, Offset(next), {.delivered = delivered}}, completing(reply));
  return reply.get();
}

Payloads StoreContract::stored_payloads() {
  Payloads payloads;
  for (Offset from(0);;) {
    const client::ReadResult read = store().reader.read(partition_, {.from = from}).value();
    for (const client::LogRecord& found : read.records) payloads.emplace_back(as_text(found.record.payload.value_or(Bytes{})));
    if (read.next == from) return payloads;
    from = read.next;
  }
}

TEST_P(StoreContract, ARecreatedTopicHasNewPartitions) {
  EXPECT_TRUE(fails_with(client::Errc::kTopicExists, store().topics.create_topic(topic_, {})));
  EXPECT_EQ(store().topics.list_topics().value().at(0).name, topic_);
  ASSERT_TRUE(store().topics.delete_topic(topic_));
  EXPECT_TRUE(fails_with(client::Errc::kTopicNotFound, store().topics.describe_topic(topic_)));
  const client::TopicInfo recreated = store().topics.create_topic(topic_, {.partitions = 2}).value();
  ASSERT_EQ(recreated.partitions.size(), 2U);
  EXPECT_NE(recreated.partitions[0].ref, partition_);
  EXPECT_TRUE(fails_with(client::Errc::kPartitionNotFound, append(contract_batch({"late"}))));
}

TEST_P(StoreContract, PipelinedAppendsKeepTheirOrder) {
  std::vector<std::future<Result<client::AppendResult>>> replies(20);
  Payloads sent;
  for (auto& reply : replies) {
    sent.push_back(std::to_string(sent.size()));
    store().writer.append_async(partition_, contract_batch({sent.back()}), completing(reply));
  }
  for (std::size_t i = 0; i < replies.size(); ++i) EXPECT_EQ(replies[i].get().value().base_offset, Offset(i));
  EXPECT_EQ(stored_payloads(), sent);
}

TEST_P(StoreContract, SendCopiesItsRecords) {
  std::string payload = "a";
  RecordView record;
  record.payload = as_bytes(payload);
  std::future<Result<client::AppendResult>> reply;
  store().writer.send(partition_, {&record, 1}, completing(reply));
  payload[0] = 'b';
  ASSERT_TRUE(reply.get());
  EXPECT_EQ(stored_payloads(), Payloads{"a"});
}

TEST_P(StoreContract, ANumberedRequestIsStoredOnce) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    client::AppendBatch batch = contract_batch({"a"});
    batch.set_request({ClientId{1, 2}, RequestNumber(1)});
    EXPECT_EQ(append(std::move(batch)).value().base_offset, Offset(0));
    back_end_->restart();
  }
  client::AppendBatch zero = contract_batch({"b"});
  zero.set_request({ClientId{1, 2}, RequestNumber(0)});
  EXPECT_EQ(append(std::move(zero)).error().code(), "partition.out_of_sequence");
  EXPECT_EQ(stored_payloads(), Payloads{"a"});
}

TEST_P(StoreContract, AReadKeepsItsLimitAndOwnsItsRecords) {
  ASSERT_TRUE(append(contract_batch({"a", "b", "c"})));
  const client::ReadResult read = store().reader.read(partition_, {.from = Offset(1), .records_max = 1}).value();
  back_end_->restart();
  ASSERT_EQ(read.records.size(), 1U);
  EXPECT_EQ(as_text(read.records[0].record.payload.value_or(Bytes{})), "b");
  EXPECT_EQ(read.next, Offset(2));
  EXPECT_EQ(read.high_watermark, Offset(3));
}

TEST_P(StoreContract, ALongPollReturnsTheNextRecord) {
  std::future<Result<client::UndecodedRead>> reply;
  store().reader.read_async(partition_, {.wait_max = std::chrono::seconds(30)}, completing(reply));
  ASSERT_TRUE(append(contract_batch({"a"})));
  EXPECT_EQ(reply.get().value()().value().records.size(), 1U);
}

TEST_P(StoreContract, FindsOffsetsByTime) {
  ASSERT_TRUE(append(contract_batch({"a"})));
  const TimestampUs stored = store().reader.read(partition_, {}).value().records.at(0).timestamp;
  EXPECT_EQ(store().reader.offset_for_time(partition_, stored).value(), Offset(0));
  EXPECT_EQ(store().reader.offset_for_time(partition_, stored + 1'000'000).value(), Offset(1));
}

TEST_P(StoreContract, PurgedOffsetsAreOutOfRangeAndNotReused) {
  ASSERT_TRUE(append(contract_batch({"a", "b"})));
  EXPECT_EQ(store().topics.purge_topic(topic_).value().partitions.at(0).first_offset, Offset(2));
  const auto read = store().reader.read(partition_, {});
  ASSERT_TRUE(fails_with(client::Errc::kOutOfRange, read));
  EXPECT_TRUE(std::ranges::any_of(read.error().context(), [](const auto& item) { return item.first == "earliest" && item.second == "2"; }));
  EXPECT_EQ(append(contract_batch({"c"})).value().base_offset, Offset(2));
}

TEST_P(StoreContract, CommitsAreValidatedDurableAndFenced) {
  ASSERT_TRUE(append(contract_batch({"a", "b", "c"})));
  EXPECT_FALSE(store().offsets.position(partition_, "out").value());
  const Epoch first = store().offsets.begin_assignment(partition_, {.group = "out"}).value().epoch;
  ASSERT_TRUE(commit(first, 2, 2));
  EXPECT_TRUE(fails_with(client::Errc::kCommitBackwards, commit(first, 1, 1)));
  EXPECT_TRUE(fails_with(client::Errc::kAccountingMismatch, commit(first, 3, 2)));
  back_end_->restart();
  const client::GroupPosition second = store().offsets.begin_assignment(partition_, {.group = "out"}).value();
  EXPECT_EQ(second.committed_next, Offset(2));
  EXPECT_TRUE(fails_with(client::Errc::kFenced, commit(first, 3, 3)));
  EXPECT_TRUE(commit(second.epoch, 3, 3));
}

TEST_P(StoreContract, SeekFencesTheOwnerAndResetsTheAccounting) {
  ASSERT_TRUE(append(contract_batch({"a", "b"})));
  const Epoch epoch = store().offsets.begin_assignment(partition_, {.group = "out"}).value().epoch;
  ASSERT_TRUE(commit(epoch, 2, 2));
  ASSERT_TRUE(store().offsets.seek(partition_, "out", Offset(1)));
  EXPECT_TRUE(fails_with(client::Errc::kFenced, commit(epoch, 2, 2)));
  const auto moved = store().offsets.position(partition_, "out").value().value_or(client::GroupPosition{});
  EXPECT_EQ(moved.committed_next, Offset(1));
  EXPECT_EQ(moved.accounting.sum(), 0U);
}

TEST_P(StoreContract, RecordsAndSourceStateAreStoredOrRefusedTogether) {
  const Epoch first = store().states.begin_source(partition_, {.source = "in"}).value().epoch;
  ASSERT_TRUE(append(batch_with_state({"a"}, first, 1)));
  EXPECT_TRUE(fails_with(client::Errc::kStateSequence, append(batch_with_state({"stale"}, first, 1))));
  back_end_->restart();
  const client::BegunSource second = store().states.begin_source(partition_, {.source = "in"}).value();
  EXPECT_EQ(second.state, (client::SourceState{.connector = "in", .sequence = 1}));
  EXPECT_TRUE(fails_with(client::Errc::kFenced, append(batch_with_state({"deposed"}, first, 2))));
  ASSERT_TRUE(append(batch_with_state({}, second.epoch, 3)));
  EXPECT_EQ(store().states.source_state(partition_, "in").value(), (client::SourceState{.connector = "in", .sequence = 3}));
  EXPECT_EQ(stored_payloads(), Payloads{"a"});
}

TEST_P(StoreContract, AForgottenSplitNeverReusesAnEpoch) {
  for (const char* source : {"in", "in2"}) ASSERT_TRUE(store().states.begin_source(partition_, {.source = source}));
  const Epoch epoch = store().states.begin_source(partition_, {.source = "in/a"}).value().epoch;
  EXPECT_EQ(store().states.sources(partition_, "in").value().size(), 2U);
  std::future<Result<void>> reply;
  store().states.forget_split_async(partition_, {.source = "in/a", .epoch = epoch}, completing(reply));
  ASSERT_TRUE(reply.get());
  EXPECT_EQ(store().states.source_load(partition_).value().sources, 2U);
  EXPECT_GT(store().states.begin_source(partition_, {.source = "in/a"}).value().epoch, epoch);
}

TEST_P(StoreContract, AnOlderPlacementCannotTakeOwnershipBack) {
  const Epoch sink = store().offsets.begin_assignment(partition_, {.group = "out", .placement = Epoch(9)}).value().epoch;
  const Epoch deposed = store().states.begin_source(partition_, {"in", Epoch(8)}).value().epoch;
  const Epoch source = store().states.begin_source(partition_, {"in", Epoch(9)}).value().epoch;
  ASSERT_TRUE(append(batch_with_state({"a"}, source, 1)));
  back_end_->restart();
  EXPECT_TRUE(fails_with(client::Errc::kFenced, store().offsets.begin_assignment(partition_, {.group = "out", .placement = Epoch(8)})));
  for (const char* name : {"in", "in/new"})
    EXPECT_TRUE(fails_with(client::Errc::kFenced, store().states.begin_source(partition_, {name, Epoch(8)})));
  for (const Epoch epoch : {deposed, source}) {
    client::AppendBatch batch = contract_batch({"b"});
    batch.set_fence("in", epoch);
    EXPECT_EQ(append(std::move(batch)).has_value(), epoch == source);
  }
  EXPECT_EQ(stored_payloads(), (Payloads{"a", "b"}));
  EXPECT_TRUE(commit(sink, 1, 1));
  EXPECT_GT(store().states.begin_source(partition_, {"in", Epoch(9)}).value().epoch, source);
}

TEST_P(StoreContract, AForgottenConnectorStartsAfreshWithNewEpochs) {
  const Epoch sink = store().offsets.begin_assignment(partition_, {.group = "out"}).value().epoch;
  const Epoch source = store().states.begin_source(partition_, {"in", Epoch(9)}).value().epoch;
  for (const char* name : {"in/a", "in2"}) ASSERT_TRUE(store().states.begin_source(partition_, {name, Epoch(9)}));
  ASSERT_TRUE(append(batch_with_state({"a"}, source, 5)));
  for (const char* key : {"in", "out", "unknown"}) ASSERT_TRUE(store().connectors.forget_connector(partition_, key));
  EXPECT_FALSE(append(batch_with_state({"late"}, source, 6)));
  EXPECT_EQ(store().states.source_load(partition_).value().sources, 1U);
  const client::BegunSource again = store().states.begin_source(partition_, {"in", Epoch(9)}).value();
  EXPECT_FALSE(again.state);
  EXPECT_GT(again.epoch, source);
  EXPECT_TRUE(append(batch_with_state({"b"}, again.epoch, 1)));
  back_end_->restart();
  EXPECT_FALSE(store().offsets.position(partition_, "out").value());
  EXPECT_GT(store().offsets.begin_assignment(partition_, {.group = "out"}).value().epoch, sink);
  // The forgotten placement does not fence other connectors.
  for (int start = 0; start < 2; ++start) EXPECT_TRUE(store().states.begin_source(partition_, {"other", Epoch(3)}));
}

TEST_P(StoreContract, PausedConnectorsSurviveARestart) {
  for (const char* key : {"a", "b"}) ASSERT_TRUE(store().connectors.set_paused(key, true));
  ASSERT_TRUE(store().connectors.set_paused("a", false));
  back_end_->restart();
  EXPECT_EQ(store().connectors.paused_connectors().value(), std::set<std::string>{"b"});
}

}  // namespace sluice::store
