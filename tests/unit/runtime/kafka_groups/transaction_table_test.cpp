// SPDX-License-Identifier: Apache-2.0
// The error codes and edge cases that tests/simulation/transactions does not reach.
#include "runtime/modules/kafka_api/groups/transactions/transaction_table.hpp"

#include <cstdlib>

#include "tests/unit/runtime/kafka_groups/group_bench.hpp"

namespace sluice::kafka_api::transaction_tests {
namespace {

using enum GroupError;

class TransactionTableTest : public ::testing::Test {
 protected:
  static constexpr U128 kCluster{1, 0};

  void SetUp() override { load(); }

  [[nodiscard]] LoadedCoordinator replay() const {
    LoadedCoordinator loaded;
    for (std::size_t i = 0; i < log.size(); ++i)
      loaded.replay(Offset(i), log[i].key, log[i].value ? std::optional<Bytes>(*log[i].value) : std::nullopt).value();
    return loaded;
  }
  void load(U128 cluster_id = kCluster) {
    table = std::make_unique<TransactionTable>(replay(), cluster_id, limits, random, now, loaded_at);
  }
  void flush() {
    do {
      TransactionTable::Output output = table->take_output();
      log.insert(log.end(), output.records.begin(), output.records.end());
      output.replies.deliver();
      for (const TransactionStep& step : output.take_steps(Offset(log.size()))) {
        steps.push_back(step.op);
        if (partitions_respond) table->on_delivered(step).deliver();
      }
    } while (table->has_work());
  }
  std::vector<std::string> pass(std::chrono::milliseconds time) {
    now = {now.monotonic + time, now.wall + time.count() * 1000};
    std::vector<std::string> timed_out = table->advance(now);
    flush();
    return timed_out;
  }
  template <typename Table, typename Parameter, typename T>
  T run(void (Table::*method)(Parameter, GroupReply<T>), const std::remove_cvref_t<Parameter>& call) {
    std::optional<T> result;
    (std::get<Table&>(std::tie(*table, table->groups())).*method)(call, [&](T reply) { result = std::move(reply); });
    flush();
    if (!result) pass(limits.transaction_wait);
    return result.value();
  }

  InitProducerResult init(const TransactionCaller& from) { return run(&TransactionTable::init_producer, {from, 60s}); }
  // Starts a new producer, or gives the running one a new epoch.
  void restart(bool is_running = false) { caller.producer = init(is_running ? caller : TransactionCaller{"id", caller.scope}).producer; }
  GroupError add_partition(std::int32_t index = 0) {
    return run(&TransactionTable::extend, {caller, {{orders(index), {GroupId(index + 1)}}}}).error;
  }
  GroupError add_group() { return run(&TransactionTable::extend, {.caller = caller, .group = "g"}).error; }
  static CommitCall commit_of(std::int64_t offset) { return {.from = {.caller = {"g"}}, .items = {{orders(), {.offset = offset}}}}; }
  GroupError commit_offset(std::int64_t offset) { return run(&TransactionTable::commit_offsets, {caller, commit_of(offset)}).error; }
  GroupError end(bool commits) { return run(&TransactionTable::end, {caller, commits}).error; }
  DescribeResult fetch() { return run(&GroupTable::fetch_offsets, {"g"}); }
  DescribeTransactionResult describe() { return run(&TransactionTable::describe, caller); }
  std::size_t count(const ListTransactionsCall& call) { return run(&TransactionTable::list, call).items.size(); }
  void load_with_epoch(std::int16_t epoch) {
    caller.producer = {7, epoch};
    const StoredTransaction stored{.cluster_id = kCluster, .producer = caller.producer, .timeout = 60s};
    log.push_back(transaction_record("id", &stored));
    load();
  }

  GroupLimits limits;
  SeededRandom random{1};
  GroupTime now{.wall = TimestampUs(1'700'000'000'000'000)};
  Clock::Monotonic loaded_at{};
  std::vector<GroupRecord> log;
  std::vector<partition::PartitionOp> steps;
  bool partitions_respond = true;
  std::unique_ptr<TransactionTable> table;
  TransactionCaller caller{"id"};
};

TEST_F(TransactionTableTest, RefusesCallsWithKafkasCodes) {
  EXPECT_EQ(add_partition(), kInvalidProducerIdMapping);
  EXPECT_EQ(describe().error, kTransactionalIdNotFound);
  EXPECT_EQ(init({""}).error, kInvalidRequest);
  EXPECT_EQ(init({std::string(limits.name_bytes + 1, 'x')}).error, kInvalidRequest);
  EXPECT_EQ(run(&TransactionTable::init_producer, {caller, 0s}).error, kInvalidTransactionTimeout);
  EXPECT_EQ(run(&TransactionTable::init_producer, {caller, limits.transaction_timeout_max + 1ms}).error, kInvalidTransactionTimeout);
  restart();
  EXPECT_EQ(caller.producer.epoch, 0);
  EXPECT_EQ(end(true), kInvalidTransactionState);
  EXPECT_EQ(add_partition(), kNone);
  EXPECT_EQ(commit_offset(1), kInvalidTransactionState);
  EXPECT_EQ(end(true), kNone);
  EXPECT_EQ(end(true), kNone);
  EXPECT_EQ(end(false), kInvalidTransactionState);
  init({"id"});
  EXPECT_EQ(add_partition(), kProducerFenced);
  EXPECT_EQ(commit_offset(1), kInvalidProducerEpoch);
  EXPECT_EQ(init(caller).error, kProducerFenced);
  ++caller.producer.id;
  EXPECT_EQ(end(true), kInvalidProducerIdMapping);
}

TEST_F(TransactionTableTest, AsksForARetryWhileAPartitionDoesNotRespond) {
  restart();
  partitions_respond = false;
  EXPECT_EQ(add_partition(), kConcurrentTransactions);
  EXPECT_EQ(end(true), kConcurrentTransactions);
  const partition::PartitionOp first_end = steps.back();
  EXPECT_EQ(add_partition(), kConcurrentTransactions);
  EXPECT_EQ(init({"id"}).error, kConcurrentTransactions);
  partitions_respond = true;
  steps.clear();
  load();
  EXPECT_EQ(end(true), kNone);
  EXPECT_EQ(steps, std::vector{first_end});
}

TEST_F(TransactionTableTest, ARepeatedRequestForAnEpochGetsTheSameOneAndAbortsNothing) {
  restart();
  add_partition();
  const TransactionCaller before = caller;
  restart(/*is_running=*/true);
  EXPECT_EQ(caller.producer, (ProducerIdentity{before.producer.id, 1}));
  add_partition();
  load();
  EXPECT_EQ(init(before).producer, caller.producer);
  EXPECT_EQ(end(true), kNone);
  restart();
  EXPECT_EQ(init(before).error, kProducerFenced);
}

TEST_F(TransactionTableTest, ADelayedRequestDoesNotActOnTheNextTransaction) {
  restart();
  add_partition();
  const TransactionCaller delayed = caller;
  caller.connected_at = 1s;
  ASSERT_EQ(end(true), kNone);
  EXPECT_EQ(run(&TransactionTable::extend, {.caller = delayed, .group = "g"}).error, kStaleConnection);
  add_group();
  ASSERT_EQ(commit_offset(9), kNone);
  EXPECT_EQ(run(&TransactionTable::commit_offsets, {delayed, commit_of(5)}).error, kStaleConnection);
  EXPECT_EQ(run(&TransactionTable::end, {delayed, true}).error, kStaleConnection);
  EXPECT_EQ(end(false), kNone);
}

TEST_F(TransactionTableTest, ADelayedRequestForAnEpochDoesNotUndoALaterAbort) {
  restart();
  const TransactionCaller delayed = caller;
  caller.connected_at = 1s;
  restart(/*is_running=*/true);
  add_partition();
  ASSERT_EQ(end(false), kNone);
  EXPECT_EQ(init(delayed).error, kStaleConnection);
  EXPECT_EQ(end(false), kNone);
}

TEST_F(TransactionTableTest, OffsetsMayUseAnOlderConnectionThanTheirTransaction) {
  restart();
  const TransactionCaller older = caller;
  caller.connected_at = 1s;
  add_group();
  EXPECT_EQ(run(&TransactionTable::commit_offsets, {older, commit_of(5)}).error, kNone);
}

TEST_F(TransactionTableTest, ANewCoordinatorAcceptsAnEarlierConnectionOnlyForANewEpoch) {
  restart();
  add_partition();
  loaded_at = 1s;
  load();
  flush();
  EXPECT_EQ(end(true), kStaleConnection);
  restart(/*is_running=*/true);
  EXPECT_EQ(add_partition(), kNone);
}

TEST_F(TransactionTableTest, AnExhaustedEpochGetsANewProducerId) {
  for (const bool is_open : {false, true}) {
    load_with_epoch(INT16_MAX - 1);
    if (is_open) add_partition();
    const InitProducerResult next = init(caller);
    EXPECT_NE(next.producer.id, 7);
    EXPECT_EQ(next.producer.epoch, 0);
    EXPECT_EQ(init(caller).producer, next.producer);
  }
  EXPECT_EQ(std::get<partition::EndTransaction>(steps.back()).transaction, (partition::TransactionRef{7, INT16_MAX, 1}));
  load_with_epoch(INT16_MAX);
  EXPECT_EQ(add_partition(), kProducerFenced);
}

TEST_F(TransactionTableTest, ATimeoutCountsFromTheStartButNotDuringTheGraceOfANewCoordinator) {
  restart();
  add_partition();
  pass(50s);
  load();
  EXPECT_THAT(pass(limits.transaction_grace - 1ms), ::testing::IsEmpty());
  EXPECT_THAT(pass(1ms), ::testing::ElementsAre("id"));
  EXPECT_EQ(end(true), kProducerFenced);
  EXPECT_EQ(describe().transaction.state, TransactionState::kCompleteAbort);
}

TEST_F(TransactionTableTest, ARestoreAbortsTheOpenTransactionAndReplacesTheProducerId) {
  restart();
  add_partition();
  load(U128{2, 0});
  EXPECT_EQ(end(true), kProducerFenced);
  EXPECT_FALSE(std::get<partition::EndTransaction>(steps.back()).commits);
  EXPECT_EQ(init(caller).error, kProducerFenced);
  EXPECT_NE(init({"id"}).producer.id, caller.producer.id);
}

TEST_F(TransactionTableTest, AKeyLimitedToOtherStreamsNeitherSeesNorFencesAProducer) {
  caller.scope = {.all = false, .streams = {"shop"}};
  restart();
  add_partition();
  const TransactionCaller other{"id", {.all = false, .streams = {"billing"}}, caller.producer};
  EXPECT_EQ(init(other).error, kTransactionalIdAuthorizationFailed);
  EXPECT_EQ(run(&TransactionTable::end, {other, false}).error, kTransactionalIdAuthorizationFailed);
  EXPECT_EQ(run(&TransactionTable::describe, other).error, kTransactionalIdAuthorizationFailed);
  EXPECT_EQ(count({other.scope}), 0U);
  EXPECT_EQ(count({caller.scope}), 1U);
  EXPECT_EQ(end(true), kNone);
}

TEST_F(TransactionTableTest, AnAdministratorsFenceLeavesTheIdToItsKey) {
  caller.scope = {.all = false, .streams = {"shop"}};
  restart();
  EXPECT_EQ(init({"id", {.all = true}}).error, kNone);
  EXPECT_EQ(init({"id", caller.scope}).error, kNone);
}

TEST_F(TransactionTableTest, ListsByStateProducerAndAge) {
  init({"idle"});
  restart();
  add_partition();
  pass(10s);
  EXPECT_EQ(count({}), 2U);
  EXPECT_EQ(count({.states = {"Ongoing"}}), 1U);
  EXPECT_EQ(count({.producer_ids = {caller.producer.id}}), 1U);
  EXPECT_EQ(count({.states = {"Ongoing"}, .older_than = 9s}), 1U);
  EXPECT_EQ(count({.states = {"Ongoing"}, .older_than = 10s}), 0U);
}

TEST_F(TransactionTableTest, LimitsRefuseNewIdsAndLargeTransactionsButLetProducersGoOn) {
  limits.transaction_bytes = 700;
  limits.all_transactions_bytes = 800;
  load();
  restart();
  EXPECT_EQ(init({"b"}).error, kNone);
  EXPECT_EQ(init({"c"}).error, kPolicyViolation);
  EXPECT_EQ(add_partition(0), kNone);
  EXPECT_EQ(add_group(), kNone);
  EXPECT_EQ(add_partition(1), kPolicyViolation);
  EXPECT_EQ(commit_offset(1), kInvalidCommitOffsetSize);
  EXPECT_EQ(end(true), kNone);
  table->expire_ids(now.wall + std::chrono::microseconds(limits.transactional_id_retention).count());
  EXPECT_EQ(init({"c"}).error, kNone);
}

TEST_F(TransactionTableTest, ExpiresOnlyIdleIds) {
  init({"idle"});
  restart();
  add_partition();
  const TimestampUs expiry = now.wall + std::chrono::microseconds(limits.transactional_id_retention).count();
  table->expire_ids(expiry - 1);
  EXPECT_EQ(count({}), 2U);
  table->expire_ids(expiry);
  flush();
  load();
  EXPECT_EQ(count({}), 1U);
  EXPECT_EQ(end(true), kNone);
}

TEST_F(TransactionTableTest, AnOffsetIsUnstableUntilItsTransactionIsDecided) {
  restart();
  for (const bool commits : {true, false}) {
    add_group();
    commit_offset(commits ? 5 : 6);
    load();
    EXPECT_EQ(fetch().unstable, std::set{orders()});
    end(commits);
    EXPECT_THAT(fetch().unstable, ::testing::IsEmpty());
    EXPECT_EQ(fetch().group.offsets.at(orders()).offset, 5);
  }
}

TEST_F(TransactionTableTest, APlainCommitSupersedesAPendingOffset) {
  restart();
  add_group();
  commit_offset(5);
  run(&GroupTable::commit, commit_of(3));
  load();
  EXPECT_THAT(fetch().unstable, ::testing::IsEmpty());
  EXPECT_EQ(end(true), kNone);
  EXPECT_EQ(fetch().group.offsets.at(orders()).offset, 3);
}

TEST_F(TransactionTableTest, NoDecisionIsStoredBeforeTheCommitThatSupersededItsOffset) {
  restart();
  add_group();
  commit_offset(5);
  table->groups().commit(commit_of(9), [](const GroupBatchStatus&) {});
  table->end({caller, true}, [](GroupStatus) {});
  for (const GroupRecord& record : table->take_output().records) {
    log.push_back(record);
    LoadedCoordinator stored = replay();
    if (stored.transactions.at("id").stored.state == TransactionState::kOngoing) continue;
    EXPECT_EQ(stored.groups["g"].offsets[orders()].offset, 9);
  }
  EXPECT_EQ(replay().transactions.at("id").stored.state, TransactionState::kCompleteCommit);
}

TEST_F(TransactionTableTest, ItsRecordSurvivesARoundTripAndNoPrefixDecodes) {
  caller.scope = {.all = false, .streams = {"shop"}};
  restart();
  add_partition();
  add_group();
  commit_offset(5);
  const GroupRecord record = log.back();
  EXPECT_EQ(replay().transactions.at("id").stored, describe().transaction);
  for (std::size_t size = 0; size < record.value->size(); ++size)
    EXPECT_FALSE(LoadedCoordinator().replay(Offset(0), record.key, Bytes(*record.value).first(size))) << size;
}

// Flink takes a new id for each checkpoint. SLUICE_TRANSACTIONAL_IDS=500000 makes this a measurement.
TEST_F(TransactionTableTest, LoadsManyIds) {
  const char* const given = std::getenv("SLUICE_TRANSACTIONAL_IDS");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  const std::int64_t ids = given != nullptr ? std::stoll(given) : 1000;
  const auto id_of = [](std::int64_t number) { return fmt::format("orders-enrichment-sink-{}-{}", number % 8, number / 8); };
  LoadedCoordinator loaded;
  for (std::int64_t number = 0; number < ids; ++number) {
    const StoredTransaction stored{.cluster_id = kCluster, .producer = {number, 0}, .state = TransactionState::kCompleteCommit};
    const GroupRecord record = transaction_record(id_of(number), &stored);
    ASSERT_TRUE(loaded.replay(Offset(number), record.key, *record.value));
  }
  table = std::make_unique<TransactionTable>(std::move(loaded), kCluster, limits, random, now);
  EXPECT_FALSE(table->has_work());
  EXPECT_EQ(init({id_of(ids - 1)}).producer, (ProducerIdentity{ids - 1, 1}));
  EXPECT_EQ(init({"new"}).error, kNone);
}

}  // namespace
}  // namespace sluice::kafka_api::transaction_tests
