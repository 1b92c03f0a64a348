// SPDX-License-Identifier: Apache-2.0
// Partitions and the catalog with three replicas each: what one has committed the others have too, and go on with.
#include "tests/simulation/node/several_hosts.hpp"

#include <gmock/gmock.h>

#include "core/entry/batch.hpp"
#include "core/node/group/catalog_host.hpp"
#include "core/node/group/open_group.hpp"
#include "core/node/partition/partition_host.hpp"

namespace sluice::sim {
namespace {

using std::chrono::milliseconds;
using testing::IsEmpty;

template <typename T>
std::string code_of(const std::optional<Result<T>>& outcome) {
  if (!outcome) return "no answer";
  return *outcome ? "done" : std::string(outcome->error().code());
}
template <typename T>
auto into(std::optional<Result<T>>& place) {
  return [&place](Result<T> outcome) { place = std::move(outcome); };
}

class SeveralPartitionHosts : public SeveralHosts<node::PartitionHost> {
 protected:
  SeveralPartitionHosts() : SeveralHosts(GroupId(1), Incarnation(1)) {}

  std::unique_ptr<node::PartitionHost> make(node::OpenedReplica opened, Op applied, const node::GroupStart& start,
                                            std::unique_ptr<node::GroupPeers> peers) override {
    auto state = node::replay_partition(*opened.log, opened.checkpoint, applied);
    EXPECT_TRUE(state.has_value()) << state.error().to_string();
    const auto remember = [this](const Error& error) { errors_.push_back(error.to_string()); };
    return std::make_unique<node::PartitionHost>(node::PartitionHost::Options{"s/t/0", topic_, remember, remember}, std::move(opened.log),
                                                 *std::move(state), shard_, clock_, start, std::move(peers));
  }

  std::string append(std::uint8_t at, const std::string& text, std::optional<RequestNumber> request = {}) {
    entry::BatchBuilder builder;
    RecordView record;
    record.payload = as_bytes(text);
    EXPECT_TRUE(builder.add(record).has_value());
    entry::EntryDraft draft = *std::move(builder).finish();
    if (request) draft.set_request(ClientId{7, 7}, *request);
    std::optional<Result<node::Proposed>> outcome;
    host(at).append({std::move(draft)}, into(outcome));
    pass(milliseconds(20));
    return code_of(outcome);
  }
  std::string propose(std::uint8_t at, const partition::PartitionOp& op) {
    std::string code = "no answer";
    host(at).propose(op, [&code](const Result<node::PartitionView>& outcome) { code = outcome ? "done" : outcome.error().code(); });
    pass(milliseconds(20));
    return code;
  }
  std::string store_state(std::uint8_t at, std::uint64_t sequence) {
    return propose(at, partition::StateEnvelope{Epoch(1), {.connector = "files", .sequence = sequence, .bytes = ByteVector(10)}});
  }
  // How many entries come from there on; a code if none can.
  std::string read(std::uint8_t at, Offset from) {
    std::optional<Result<node::ReadOutcome>> outcome;
    host(at).read({.from = from}, into(outcome));
    pass(milliseconds(5));
    return outcome && *outcome ? std::to_string((*outcome)->entries.size()) : code_of(outcome);
  }
  [[nodiscard]] const partition::PartitionState& state(std::uint8_t at) { return *host(at).inspect()->state; }
  void expect_equal_states() {
    for (std::uint8_t at = 1; at < kReplicas; ++at) EXPECT_EQ(state(at), state(0)) << "replica " << int{at};
  }

  metadata::TopicOptions topic_;
  storage::IoThreads threads_{1};
  node::Shard shard_{0, threads_};  // not started: of its timers no test needs one
  std::vector<std::string> errors_;
};

TEST_F(SeveralPartitionHosts, GoOnWithTheSameStateWhenThePrimaryIsKilled) {
  start_all();
  const std::uint8_t first = leader();
  const auto backup = static_cast<std::uint8_t>((first + 1) % kReplicas);
  EXPECT_EQ(append(first, "one"), "done");
  EXPECT_EQ(append(first, "two"), "done");
  pass(milliseconds(100));
  EXPECT_EQ(read(backup, Offset(0)), "2");
  EXPECT_EQ(append(backup, "three"), "node.not_primary");
  EXPECT_EQ(propose(backup, partition::BeginSource{"files"}), "node.not_primary");

  kill(first);
  const std::uint8_t second = leader();
  EXPECT_NE(second, first);
  EXPECT_EQ(append(second, "three"), "done");
  start(first);
  pass(milliseconds(1000));
  EXPECT_EQ(read(first, Offset(0)), "3");
  expect_equal_states();
  EXPECT_THAT(errors_, IsEmpty());
}

// It has seen none of the source's proposals, only what came of them.
TEST_F(SeveralPartitionHosts, TheNextPrimaryJudgesSourcesByWhatIsApplied) {
  start_all();
  const std::uint8_t first = leader();
  EXPECT_EQ(propose(first, partition::BeginSource{"files"}), "done");
  EXPECT_EQ(store_state(first, 5), "done");
  kill(first);
  const std::uint8_t second = leader();
  EXPECT_EQ(store_state(second, 5), "partition.state_sequence");
  EXPECT_EQ(store_state(second, 6), "done");
}

// It may lack the ones before.
TEST_F(SeveralPartitionHosts, ABackupDoesNotJudgeANumberedRequest) {
  start_all();
  const std::uint8_t first = leader();
  EXPECT_EQ(append(static_cast<std::uint8_t>((first + 1) % kReplicas), "x", RequestNumber(2)), "node.not_primary");
  EXPECT_EQ(append(first, "x", RequestNumber(2)), "partition.producer_unknown");
}

TEST_F(SeveralPartitionHosts, OnlyThePrimaryCallsAnOffsetBeyondTheEnd) {
  start_all();
  const std::uint8_t first = leader();
  EXPECT_EQ(read(first, Offset(1)), "node.out_of_range");
  EXPECT_EQ(read(static_cast<std::uint8_t>((first + 1) % kReplicas), Offset(1)), "0");
}

TEST_F(SeveralPartitionHosts, ThePrimaryAloneDecidesWhatRetentionTakes) {
  topic_.retention.bytes = 20'000;
  start_all();
  const std::uint8_t first = leader();
  for (int i = 0; i < 40; ++i) EXPECT_EQ(append(first, std::string(1000, 'x')), "done");
  pass(milliseconds(200));
  EXPECT_GT(state(first).floor_offset(), Offset(0));
  expect_equal_states();
  EXPECT_THAT(errors_, IsEmpty());
}

TEST_F(SeveralPartitionHosts, BackupsLetTrimmedSegmentsGoAtOnceToo) {
  topic_.retention.age = milliseconds(10'000);
  start_all();
  const std::uint8_t first = leader();
  for (int i = 0; i < 40; ++i) EXPECT_EQ(append(first, std::string(1000, 'x')), "done");
  pass(milliseconds(9'000));
  EXPECT_EQ(append(first, "late"), "done");
  pass(milliseconds(1'900));
  EXPECT_EQ(propose(first, partition::BeginSource{"files"}), "done");
  pass(milliseconds(5'000));
  ASSERT_EQ(leader(), first);
  for (std::uint8_t at = 0; at < kReplicas; ++at) {
    EXPECT_LT(host(at).inspect()->size_bytes, 40'000U) << "replica " << int{at};
  }
}

class SeveralCatalogHosts : public SeveralHosts<node::CatalogHost> {
 protected:
  SeveralCatalogHosts() : SeveralHosts(kMetadataGroup, Incarnation(0)) {}

  std::unique_ptr<node::CatalogHost> make(node::OpenedReplica opened, Op applied, const node::GroupStart& start,
                                          std::unique_ptr<node::GroupPeers> peers) override {
    auto catalog = node::replay_catalog(*opened.log, opened.checkpoint, applied);
    EXPECT_TRUE(catalog.has_value()) << catalog.error().to_string();
    node::CatalogHost::Options options;
    options.on_change = [this] { ++changes_; };
    return std::make_unique<node::CatalogHost>(std::move(options), std::move(opened.log), *std::move(catalog), clock_, start,
                                               std::move(peers));
  }
  std::string create(std::uint8_t at, const std::string& topic) {
    std::optional<Result<metadata::Change>> outcome;
    host(at).propose(metadata::CreateTopic{{"s", topic}, {}, View(77)}, into(outcome));
    pass(milliseconds(20));
    return code_of(outcome);
  }

  int changes_ = 0;
};

TEST_F(SeveralCatalogHosts, CreateTopicsOnAllOfThemInTheViewOfWhoLeads) {
  start_all();
  const std::uint8_t first = leader();
  EXPECT_EQ(create(static_cast<std::uint8_t>((first + 1) % kReplicas), "a"), "node.not_primary");
  EXPECT_EQ(create(first, "a"), "done");
  pass(milliseconds(100));
  EXPECT_EQ(changes_, 3) << "each node has partitions to make";
  kill(first);
  const std::uint8_t second = leader();
  EXPECT_EQ(create(second, "b"), "done");
  start(first);
  pass(milliseconds(1000));
  for (std::uint8_t at = 0; at < kReplicas; ++at) EXPECT_EQ(host(at).catalog(), host(second).catalog()) << "replica " << int{at};
  const View earlier = host(first).catalog().find({"s", "a"})->created_view;
  const View later = host(first).catalog().find({"s", "b"})->created_view;
  EXPECT_EQ(earlier.value() % kReplicas, first);
  EXPECT_EQ(later.value() % kReplicas, second);
  EXPECT_GT(later, earlier);
}

}  // namespace
}  // namespace sluice::sim
