// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/transactions/world.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/log/errc.hpp"
#include "tests/simulation/transactions/cluster_backup.hpp"

namespace sluice::sim::transactions {
namespace {

constexpr Ms kSettleTimeout{30'000};

class World {
 public:
  World(std::uint64_t seed, BrokenRule broken, storage::IoThreads& threads) : scene_(seed, broken), shard_(0, threads) {
    for (std::size_t partition = 0; partition < kPartitions; ++partition) machines_.emplace_back(scene_, shard_);
  }
  ~World() {
    for (Reader& reader : readers_) reader.stop();
    scene_.drop_tasks();
    machines_.clear();
  }
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  SeedResult run() {
    start_readers();
    start_producers();
    act();
    scene_.pass(Ms(6000));
    settle();
    start_producers();
    scene_.pass(scene_.up_to(1000));
    back_up_and_restore();
    scene_.pass(Ms(1500));
    settle();
    return {scene_.violation, scene_.counts};
  }

 private:
  void start_readers() {
    for (Reader& reader : readers_) reader.stop();
    for (std::size_t partition = 0; partition < kPartitions; ++partition) {
      for (const Ms pause : {Ms(50), Ms(3000)}) readers_.emplace_back(cluster_, partition, pause);
    }
  }

  void start_producers() {
    scene_.has_faults = true;
    for (std::size_t id = 0; id < kTransactionalIds; ++id) newest_.at(id) = &producers_.emplace_back(cluster_, id);
  }

  // Everything that happens besides the work of producers and readers.
  void act() {
    scene_.after(scene_.up_to(100), [this] { act(); });
    if (coordinators_.newest().is_deposed()) coordinators_.elect();
    if (!scene_.has_faults) return;
    const std::size_t partition = scene_.random.below(kPartitions);
    if (scene_.chance(30)) write_plain_record(cluster_, partition);
    if (scene_.chance(4)) fetched_from_ = &coordinators_.newest();
    if (scene_.chance(30)) fetch_offsets(cluster_, scene_.chance(50) ? *fetched_from_ : coordinators_.newest());
    if (scene_.chance(3)) machines_.at(partition).crash();
    if (scene_.fault("trims", 1)) machines_.at(partition).trim();
    if (scene_.fault("deposed coordinators", 3)) coordinators_.elect();
    if (scene_.fault("compactions of the coordinator's log", 3))
      coordinators_.log().compact(Offset(scene_.random.below(coordinators_.log().end.value() + 1)));
    if (scene_.fault("producer restarts", 4)) {
      const std::size_t id = scene_.random.below(kTransactionalIds);
      scene_.chance(50) ? newest_.at(id)->stop() : newest_.at(id)->become_zombie();
      newest_.at(id) = &producers_.emplace_back(cluster_, id);
    }
  }

  void back_up_and_restore() {
    while (!scene_.violation) {
      ClusterBackup backup(cluster_);
      if (const Result<void> taken = backup.take(); !taken) {
        const bool files_changed = storage::is_absent(taken.error()) || taken.error().is(log::Errc::kHole);
        if (!files_changed) scene_.violate(Violation::Kind::kUnexpected, "the backup failed: " + taken.error().to_string());
        continue;
      }
      scene_.pass(scene_.up_to(500));
      history_.check_skipped();
      for (Reader& reader : readers_) reader.stop();
      backup.restore();
      return start_readers();
    }
  }

  void await(std::string_view goal, const std::function<bool()>& is_reached) {
    for (Ms waited{0}; !scene_.violation && !is_reached(); waited += Ms(100)) {
      if (waited >= kSettleTimeout) scene_.violate(Violation::Kind::kStuck, fmt::format("timed out waiting until {}", goal));
      scene_.pass(Ms(100));
    }
  }

  static bool has_no_open_transaction(const PartitionMachine& machine) {
    const partition::PartitionState* state = machine.state();
    return state != nullptr && state->stable_offset() == state->next_offset() &&
           std::ranges::none_of(state->transactions().all(), [](const auto& item) { return item.second.is_open(); });
  }

  // Ends the faults and all producers but one, which must still be able to commit. Then checks everything that is stored.
  void settle() {
    scene_.has_faults = false;
    for (PartitionMachine& machine : machines_) machine.cancel_crash();
    Producer& last = *newest_.at(scene_.random.below(kTransactionalIds));
    for (Producer& producer : producers_) &producer == &last ? producer.stop_after_commit() : producer.stop();
    await("a producer commits", [&] { return last.is_stopped(); });
    await("the stable offsets reach the ends", [&] { return std::ranges::all_of(machines_, has_no_open_transaction); });
    for (Reader& reader : readers_) reader.hurry();
    for (std::size_t partition = 0; partition < kPartitions; ++partition) readers_.emplace_back(cluster_, partition, Ms(0));
    await("the readers reach the ends", [&] { return std::ranges::all_of(readers_, &Reader::is_done); });
    const auto is_fetched = std::make_shared<bool>(false);
    await("the offsets are fetched", [&] {
      fetch_offsets(cluster_, coordinators_.newest(), [is_fetched] { *is_fetched = true; });
      return *is_fetched && std::ranges::all_of(machines_, has_no_open_transaction) && std::ranges::all_of(readers_, &Reader::is_done);
    });
    if (scene_.violation) return;
    // A reader below the floor skips these unread.
    for (std::size_t partition = 0; partition < kPartitions; ++partition) {
      for (const partition::OffsetRange& range : machines_.at(partition).state()->offsets_without_records())
        history_.on_read(partition, range.from, {.next = range.to});
    }
    history_.check_skipped();
    for (std::size_t partition = 0; partition < kPartitions; ++partition)
      history_.check_compacted(partition, machines_.at(partition).state()->floor_offset());
  }

  Scene scene_;
  node::Shard shard_;
  History history_{scene_};
  Machines machines_;
  Coordinators coordinators_{scene_, machines_};
  Cluster cluster_{scene_, machines_, coordinators_, history_};
  CoordinatorTerm* fetched_from_ = &coordinators_.newest();
  std::deque<Producer> producers_;
  std::array<Producer*, kTransactionalIds> newest_{};
  std::deque<Reader> readers_;
};

}  // namespace

SeedResult run_seed(std::uint64_t seed, BrokenRule broken) {
  static storage::IoThreads unused_threads(1);
  return World(seed, broken, unused_threads).run();
}

}  // namespace sluice::sim::transactions
