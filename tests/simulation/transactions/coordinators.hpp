// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/kafka_api/groups/transactions/transaction_table.hpp"
#include "tests/simulation/transactions/partition_machine.hpp"

namespace sluice::sim::transactions {

// Group 0 is the catalog's.
[[nodiscard]] inline client::PartitionRef ref_of(std::size_t partition) {
  return {GroupId(partition + 1)};
}

// A model of the coordinator's replicated and compacted partition. Only the newest term can append to it.
struct CoordinatorLog {
  std::map<Offset, kafka_api::GroupRecord> records{};
  Offset end{};

  // Removes the superseded records below `below`.
  void compact(Offset below);
};

// One term of the coordinator: a real TransactionTable, driven as GroupCoordinator and StepSender drive it.
class CoordinatorTerm {
 public:
  CoordinatorTerm(Scene& scene, Machines& machines, CoordinatorLog& log) : scene_(scene), machines_(machines), log_(log) {}

  void load();
  // From now on its appends fail, but it serves until one does.
  void depose() { is_deposed_ = true; }
  void resign();
  [[nodiscard]] bool is_deposed() const { return is_deposed_; }
  [[nodiscard]] std::uint64_t cluster() const { return cluster_; }
  [[nodiscard]] std::size_t node() const { return node_; }

  // Returns null unless the term is serving. The term then replicates whatever the caller does to the table.
  [[nodiscard]] kafka_api::TransactionTable* table();

 private:
  using Output = kafka_api::TransactionTable::Output;

  [[nodiscard]] kafka_api::GroupTime now() const { return {scene_.clock.monotonic(), scene_.clock.wall()}; }
  void tick();
  void replicate();
  // Stores the next batch of `appending_`.
  void append(std::size_t from);
  void on_appended();
  void send(const kafka_api::TransactionStep& step);
  void find_open(std::size_t partition);
  // The task runs only while the term is serving.
  void after(Ms delay, Scene::Task task);

  Scene& scene_;
  Machines& machines_;
  CoordinatorLog& log_;
  const std::uint64_t cluster_ = scene_.cluster;
  const std::size_t node_ = scene_.random.below(kCoordinatorNodes);
  std::unique_ptr<kafka_api::TransactionTable> table_;
  std::optional<Output> appending_;
  Clock::Monotonic next_sweep_{};
  bool is_deposed_ = false;
  bool is_woken_ = false;
};

// Elects the coordinators.
class Coordinators {
 public:
  Coordinators(Scene& scene, Machines& machines) : scene_(scene), machines_(machines) { elect(); }

  // The term that FindCoordinator names.
  [[nodiscard]] CoordinatorTerm& newest() { return terms_.back(); }
  // The term that gets the requests to that node, which must have had a term.
  [[nodiscard]] CoordinatorTerm& on_node(std::size_t node);
  [[nodiscard]] CoordinatorLog& log() { return log_; }

  // Starts a new term. The previous one may go on for seconds without knowing of it.
  void elect();
  void restore(CoordinatorLog log);

 private:
  Scene& scene_;
  Machines& machines_;
  CoordinatorLog log_;
  std::deque<CoordinatorTerm> terms_;
};

}  // namespace sluice::sim::transactions
