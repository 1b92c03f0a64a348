// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/transactions/clients.hpp"

#include <fmt/format.h>

#include "core/client/read_result.hpp"
#include "core/entry/batch.hpp"
#include "core/partition/errc.hpp"

namespace sluice::sim::transactions {
namespace {

using kafka_api::GroupError;
using kafka_api::TransactionTable;

constexpr const char* kGroup = "group";
constexpr Ms kTransactionTimeout{1500};

kafka_api::OffsetKey input_of(std::size_t transactional_id) {
  return {{"s", "input"}, narrow<std::int32_t>(transactional_id)};
}

std::size_t add_record(Cluster cluster, History::Serial serial, entry::BatchBuilder& batch) {
  const std::string key = std::to_string(cluster.scene.random.below(12));
  const std::size_t number = cluster.history.add_record(serial, key);
  const std::string payload = std::to_string(number);
  RecordView record;
  record.key = as_bytes(key);
  record.payload = as_bytes(payload);
  batch.add(record).value();
  return number;
}

}  // namespace

Producer::Producer(Cluster cluster, std::size_t transactional_id)
    : cluster_(cluster), scene_(cluster.scene), transactional_id_(transactional_id), coordinator_(&cluster.coordinators.newest()) {
  init();
}

kafka_api::TransactionCaller Producer::caller() const {
  return {.transactional_id = std::to_string(transactional_id_), .producer = identity_};
}

void Producer::after(Ms delay, Scene::Task task) {
  scene_.after(delay, [this, task = std::move(task)]() mutable {
    if (!is_stopped_) task();
  });
}

template <typename Parameter, typename T>
void Producer::ask(void (TransactionTable::*method)(Parameter, kafka_api::GroupReply<T>), const std::remove_cvref_t<Parameter>& call,
                   std::type_identity_t<std::function<void(const T&)>> then) {
  const std::size_t node = coordinator_->node();
  std::optional<Clock::Monotonic>& connection = connections_.at(node).at(std::same_as<Parameter, kafka_api::TransactionCommitCall> ? 1 : 0);
  if (!connection) connection = scene_.clock.monotonic();
  auto sent = call;
  sent.caller.connected_at = scene_.breaks(BrokenRule::kOlderConnectionsClose) ? Clock::Monotonic::max() : *connection;
  const auto deliver = [this, method, sent, node](const Scene::Reply<T>& reply) {
    CoordinatorTerm& term = cluster_.coordinators.on_node(node);
    if (term.table() == nullptr) return reply({.error = GroupError::kNotCoordinator});
    if (term.is_deposed()) scene_.count("requests to a deposed coordinator");
    (term.table()->*method)(sent, reply);
  };
  const auto serve = [this, deliver, producer = identity_, request = finished_requests_](const Scene::Reply<T>& reply) {
    if (request == finished_requests_ || producer != identity_) return deliver(reply);
    scene_.count("requests that arrive after their repeat");
    if (!scene_.fault("elections just before such a request", 50)) return deliver(reply);
    cluster_.coordinators.elect();
    scene_.after(Ms(51), [deliver, reply] { deliver(reply); });
  };
  scene_.call<T>(serve, [this, method, call, &connection, then = std::move(then)](const std::optional<T>& result) {
    if (is_stopped_) return;
    if (result && result->error == GroupError::kStaleConnection) scene_.count("connections in use that the coordinator closes");
    const bool is_closed = !result || result->error == GroupError::kStaleConnection;
    if (is_closed) connection.reset();
    const GroupError error = is_closed ? GroupError::kNotCoordinator : result->error;
    if (error == GroupError::kNotCoordinator || error == GroupError::kConcurrentTransactions) {
      if (error == GroupError::kConcurrentTransactions) scene_.count("CONCURRENT_TRANSACTIONS");
      if (error == GroupError::kNotCoordinator) coordinator_ = &cluster_.coordinators.newest();
      return after(scene_.up_to(100), [this, method, call, then] { ask(method, call, then); });
    }
    ++finished_requests_;
    if (error == GroupError::kNone) return then(*result);
    const bool is_fenced = error == GroupError::kProducerFenced || error == GroupError::kInvalidProducerEpoch ||
                           (error == GroupError::kInvalidProducerIdMapping && scene_.cluster != 1);
    if (is_fenced) return on_fenced();
    scene_.violate(Violation::Kind::kUnexpected, fmt::format("transaction {} got the error {}", serial_, std::to_underlying(error)));
  });
}

void Producer::init() {
  ask(&TransactionTable::init_producer, {caller(), kTransactionTimeout}, [this](const kafka_api::InitProducerResult& result) {
    identity_ = result.producer;
    sequences_ = {};
    begin();
  });
}

void Producer::on_fenced() {
  scene_.count(is_zombie_ ? "fenced zombies" : "fenced producers");
  if (is_zombie_) return stop();
  identity_ = {};
  init();
}

void Producer::begin() {
  serial_ = cluster_.history.begin(transactional_id_);
  begun_in_ = coordinator_->cluster();
  is_added_ = {};
  batches_left_ = 1 + scene_.random.below(4);
  after(scene_.up_to(100), [this] { continue_transaction(); });
}

void Producer::continue_transaction() {
  if (scene_.fault("producers that stall", 1)) return after(scene_.up_to(2500), [this] { continue_transaction(); });
  if (batches_left_ == 0) return scene_.chance(70) ? commit_offset() : end(false);
  --batches_left_;
  const std::size_t partition = scene_.random.below(kPartitions);
  const auto batch = std::make_shared<const Batch>(make_batch(partition));
  if (std::exchange(is_added_.at(partition), true)) return produce(batch);
  const kafka_api::OffsetKey key{{"s", "t"}, narrow<std::int32_t>(partition)};
  ask(&TransactionTable::extend, {caller(), {{key, ref_of(partition)}}}, [this, batch](const auto&) { produce(batch); });
}

Producer::Batch Producer::make_batch(std::size_t partition) {
  entry::BatchBuilder builder;
  std::vector<std::size_t> records(1 + scene_.random.below(3));
  for (std::size_t& record : records) record = add_record(cluster_, serial_, builder);
  const entry::ProducerSequence sequence{identity_.id, identity_.epoch, sequences_.at(partition), /*is_transactional=*/true};
  sequences_.at(partition) += narrow<std::int32_t>(records.size());
  entry::EntryDraft draft = std::move(builder).finish(std::nullopt, entry::Codec::kNone).value();
  draft.set_producer(sequence);
  return {partition, std::move(records), std::move(draft), begun_in_};
}

Producer::Produced Producer::classify(const Batch& batch, const Result<node::Proposed>& outcome) {
  if (outcome) {
    if (outcome->op == Op(0)) scene_.count("repeated batches");
    for (std::size_t i = 0; i < batch.records.size(); ++i)
      cluster_.history.on_stored(batch.partition, outcome->base_offset + i, batch.records[i]);
    return Produced::kStored;
  }
  const Error& error = outcome.error();
  if (error.is(node::Errc::kBusy) || !cluster_.machines.at(batch.partition).is_up()) return Produced::kUnknown;
  if (error.is(partition::Errc::kFenced)) scene_.count("fenced batches");
  return error.is(partition::Errc::kFenced) || batch.cluster != scene_.cluster ? Produced::kFenced : Produced::kRefused;
}

void Producer::produce(const std::shared_ptr<const Batch>& batch) {
  const auto serve = [this, batch](const Scene::Reply<Produced>& reply) {
    node::PartitionHost* host = cluster_.machines.at(batch->partition).host();
    if (host == nullptr) return reply(Produced::kUnknown);
    host->append({batch->draft}, [this, batch, reply](const Result<node::Proposed>& outcome) { reply(classify(*batch, outcome)); });
  };
  scene_.call<Produced>(serve, [this, batch](std::optional<Produced> result) {
    if (is_stopped_) return;
    if (result == Produced::kStored) return continue_transaction();
    if (result == Produced::kFenced) return on_fenced();
    if (result == Produced::kRefused)
      return scene_.violate(Violation::Kind::kUnexpected, fmt::format("partition {} refused transaction {}", batch->partition, serial_));
    // The batch may still arrive, so only a new epoch can abort its transaction.
    if (scene_.fault("epoch bumps after an unknown outcome", 20)) return init();
    after(scene_.up_to(100), [this, batch] { produce(batch); });
  });
}

void Producer::commit_offset() {
  ask(&TransactionTable::extend, {.caller = caller(), .group = kGroup}, [this](const auto&) {
    const kafka_api::CommitCall commit{.from = {.caller = {kGroup}}, .items = {{input_of(transactional_id_), {.offset = serial_}}}};
    ask(&TransactionTable::commit_offsets, {caller(), commit}, [this](const auto&) { end(true); });
  });
}

void Producer::end(bool has_offset) {
  const bool commits = stops_after_commit_ || scene_.chance(70);
  if (commits) cluster_.history.on_commit_sent(serial_, has_offset);
  ask(&TransactionTable::end, {caller(), commits}, [this, commits](const auto&) {
    scene_.count(commits ? "commits" : "aborts");
    if (commits) cluster_.history.on_commit_acknowledged(serial_);
    commits&& stops_after_commit_ ? stop() : begin();
  });
}

void write_plain_record(Cluster cluster, std::size_t partition) {
  node::PartitionHost* host = cluster.machines.at(partition).host();
  if (host == nullptr) return;
  entry::BatchBuilder builder;
  (void)add_record(cluster, History::kNoTransaction, builder);
  host->append({std::move(builder).finish(std::nullopt, entry::Codec::kNone).value()}, [](const Result<node::Proposed>&) {});
}

void fetch_offsets(Cluster cluster, CoordinatorTerm& term, std::function<void()> on_fetched) {
  if (term.table() == nullptr) return;
  std::array<History::Serial, kTransactionalIds> expected{};
  for (std::size_t id = 0; id < kTransactionalIds; ++id) expected.at(id) = cluster.history.committed_offset(id);
  term.table()->groups().fetch_offsets({kGroup}, [cluster, expected, done = std::move(on_fetched)](kafka_api::DescribeResult result) {
    if (result.error != GroupError::kNone) return;
    if (!result.unstable.empty()) cluster.scene.count("fetches of an unstable offset");
    for (std::size_t id = 0; id < kTransactionalIds; ++id)
      cluster.history.on_fetched(expected.at(id), result.group.offsets[input_of(id)].offset);
    if (done) done();
  });
}

bool Reader::is_done() const {
  const partition::PartitionState* state = cluster_.machines.at(partition_).state();
  return is_stopped_ || (state != nullptr && position_ == state->next_offset());
}

void Reader::read() {
  Scene& scene = cluster_.scene;
  if (is_stopped_) return;
  PartitionMachine& machine = cluster_.machines.at(partition_);
  if (!machine.is_up()) return scene.after(Ms(100), [this] { read(); });
  const partition::PartitionState& state = *machine.state();
  if (position_ == state.stable_offset() && position_ < state.next_offset()) scene.count("reads that wait for an open transaction");
  if (position_ < state.prefix().end) scene.count("reads of a compacted prefix");
  if (!state.transactions().aborted().blocks_in({position_, position_.next()}).empty()) scene.count("reads that need an aborted block");
  const node::ReadRequest request{.from = position_, .bytes_max = 1 + scene.random.below(6000), .wait_max = std::chrono::hours(1)};
  // The next read follows when the completion is destroyed, because a process that dies during a read never calls it.
  const auto read_again = [this](void*) { cluster_.scene.after(cluster_.scene.up_to(pause_.count()), [this] { read(); }); };
  machine.host()->read(request, [this, guard = std::shared_ptr<void>(nullptr, read_again)](Result<node::ReadOutcome> outcome) {
    if (!is_stopped_) on_read(std::move(outcome));
  });
}

void Reader::on_read(Result<node::ReadOutcome> outcome) {
  Scene& scene = cluster_.scene;
  const PartitionMachine& machine = cluster_.machines.at(partition_);
  if (!machine.is_up()) return;
  const auto result = outcome ? client::to_read_result({.from = position_}, *std::move(outcome), decoder_) : fail(outcome.error());
  if (!result) {
    const bool is_trimmed = result.error().is(node::Errc::kOutOfRange) && position_ < machine.first_offset();
    if (!is_trimmed) return scene.violate(Violation::Kind::kUnexpected, result.error().to_string());
    position_ = machine.first_offset();
    return;
  }
  // A power loss may take an unsynced trim or plain record.
  const bool goes_back = std::exchange(stable_, result->high_watermark) > result->high_watermark && machine.syncs_everything();
  if (goes_back || result->next > stable_ || result->gap_offsets + result->records.size() != result->next - position_) {
    scene.violate(Violation::Kind::kUnexpected,
                  fmt::format("a read of partition {} from {} to {} has a wrong count of gaps, or a wrong stable offset {}", partition_,
                              position_, result->next, stable_));
  }
  cluster_.history.on_read(partition_, std::exchange(position_, result->next), *result);
}

}  // namespace sluice::sim::transactions
