// SPDX-License-Identifier: Apache-2.0
// Clients that follow Kafka's protocol.
#pragma once

#include "core/client/batch_decoder.hpp"
#include "tests/simulation/transactions/coordinators.hpp"
#include "tests/simulation/transactions/history.hpp"

namespace sluice::sim::transactions {

// What a client can reach.
struct Cluster {
  Scene& scene;
  Machines& machines;
  Coordinators& coordinators;
  History& history;
};

// One process with a transactional id. It runs transactions until it stops.
class Producer {
 public:
  Producer(Cluster cluster, std::size_t transactional_id);

  // Leaves its transaction open.
  void stop() { is_stopped_ = true; }
  // Goes on until it learns that it is fenced.
  void become_zombie() { is_zombie_ = true; }
  void stop_after_commit() { stops_after_commit_ = true; }
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }

 private:
  enum class Produced : std::uint8_t { kStored, kUnknown, kFenced, kRefused };
  struct Batch {
    std::size_t partition = 0;
    std::vector<std::size_t> records{};
    entry::EntryDraft draft;
    std::uint64_t cluster = 0;  // in which its transaction began
  };

  [[nodiscard]] kafka_api::TransactionCaller caller() const;
  // Sends the request to the coordinator until it has a final response.
  template <typename Parameter, typename T>
  void ask(void (kafka_api::TransactionTable::*method)(Parameter, kafka_api::GroupReply<T>), const std::remove_cvref_t<Parameter>& call,
           std::type_identity_t<std::function<void(const T&)>> then);
  void init();
  void on_fenced();
  void begin();
  void continue_transaction();
  [[nodiscard]] Batch make_batch(std::size_t partition);
  void produce(const std::shared_ptr<const Batch>& batch);
  [[nodiscard]] Produced classify(const Batch& batch, const Result<node::Proposed>& outcome);
  void commit_offset();
  void end(bool has_offset);
  void after(Ms delay, Scene::Task task);

  Cluster cluster_;
  Scene& scene_;
  const std::size_t transactional_id_;
  CoordinatorTerm* coordinator_;
  // When the open connections to each node were made. Like librdkafka, the producer has a second one for TxnOffsetCommit.
  std::array<std::array<std::optional<Clock::Monotonic>, 2>, kCoordinatorNodes> connections_{};
  kafka_api::ProducerIdentity identity_;
  std::array<std::int32_t, kPartitions> sequences_{};
  std::uint64_t finished_requests_ = 0;
  bool is_stopped_ = false;
  bool is_zombie_ = false;
  bool stops_after_commit_ = false;

  History::Serial serial_ = History::kNoTransaction;
  std::uint64_t begun_in_ = 0;  // a cluster id
  std::array<bool, kPartitions> is_added_{};
  std::uint64_t batches_left_ = 0;
};

// Appends a record that belongs to no transaction.
void write_plain_record(Cluster cluster, std::size_t partition);

// Fetches the consumer offsets of all transactional ids from that term.
void fetch_offsets(Cluster cluster, CoordinatorTerm& term, std::function<void()> on_fetched = {});

// Reads one partition with read_committed and long polls, from its first offset.
class Reader {
 public:
  // It waits for up to `pause` between two reads, until hurry() is called.
  Reader(Cluster cluster, std::size_t partition, Ms pause) : cluster_(cluster), partition_(partition), pause_(pause) { read(); }

  void hurry() { pause_ = Ms(0); }
  void stop() { is_stopped_ = true; }
  [[nodiscard]] bool is_done() const;

 private:
  void read();
  void on_read(Result<node::ReadOutcome> outcome);

  Cluster cluster_;
  const std::size_t partition_;
  Ms pause_;
  client::BatchDecoder decoder_;
  Offset position_;
  Offset stable_;
  bool is_stopped_ = false;
};

}  // namespace sluice::sim::transactions
