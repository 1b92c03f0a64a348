// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/transactions/partition_machine.hpp"

#include "core/backup/restore_fences.hpp"
#include "core/node/compaction/compaction_queue.hpp"
#include "core/node/group/open_group.hpp"
#include "tests/simulation/storage/aftermath.hpp"

namespace sluice::sim::transactions {

PartitionMachine::PartitionMachine(Scene& scene, node::Shard& shard)
    : scene_(scene), shard_(shard), disk_({.seed = scene.random.next()}), queue_(disk_, scene.random.next()) {
  topic_.enforce_fsync = scene.chance(50);
  topic_.compression = entry::Codec::kNone;
  if (scene.chance(35)) topic_.cleanup = metadata::Cleanup::kCompact;
  topic_.tombstone_age = std::chrono::seconds(2);  // also the interval of compaction
  start();
}

log::LogOptions PartitionMachine::log_at(std::string directory) {
  log::LogOptions options;
  options.directory = std::move(directory);
  options.group = GroupId(1);
  options.incarnation = Incarnation(1);
  options.segment_bytes = log::kSegmentPageBytes + 8000;
  options.index_stride_bytes = 1000;
  options.hot_bytes = 2000;
  return options;
}

node::PartitionHost* PartitionMachine::host() {
  if (host_ && !std::exchange(is_disk_running_, true)) after(scene_.up_to(5), [this] { run_disk(); });
  return is_up() ? host_.get() : nullptr;
}

const partition::PartitionState* PartitionMachine::state() const {
  if (!is_up()) return nullptr;
  const Result<node::PartitionView> view = host_->inspect();
  SLUICE_ASSERT(view.has_value(), "{}", view.error().to_string());
  return view->state;
}

void PartitionMachine::run_disk() {
  is_disk_running_ = false;
  for (std::uint64_t left = 1 + scene_.random.below(6); left > 0 && is_up() && queue_.run_one();) --left;
  if (!is_up()) return go_down();
  if (queue_.waiting() != 0) (void)host();
}

void PartitionMachine::after(std::chrono::nanoseconds delay, Scene::Task task) {
  scene_.after(delay, [this, stops = stops_, task = std::move(task)]() mutable {
    if (stops == stops_) task();
  });
}

void PartitionMachine::start() {
  const auto report = [this](const Error& error) {
    if (!disk_.crashed()) scene_.violate(Violation::Kind::kUnexpected, error.to_string());
  };
  log::LogOptions log = log_at(kDirectory);
  log.after = [this](std::chrono::nanoseconds delay, Scene::Task task) {
    after(delay, [this, task = std::move(task)]() mutable {
      task();
      (void)host();
    });
  };
  auto opened = node::open_partition(disk_.process(), queue_, log);
  if (!opened) return report(opened.error());
  auto state_log = node::StateLog::open(disk_.process(), "/data");
  if (!state_log) return report(state_log.error());
  state_log_ = *std::move(state_log);
  states_.emplace(*state_log_, queue_, log.after);
  node::PartitionHost::Options options{.name = "s/t/0",
                                       .topic = topic_,
                                       .on_fatal = report,
                                       .on_warning = report,
                                       .compaction_queue = std::make_shared<node::CompactionQueue>(queue_, 2000),
                                       .aborted_ranges_per_block = 1 + scene_.random.below(4)};
  host_ = std::make_unique<node::PartitionHost>(std::move(options), std::move(opened->log), std::move(opened->state), shard_, scene_.clock,
                                                node::GroupStart{.states = *states_});
  host()->resume_retention();
}

void PartitionMachine::stop() {
  ++stops_;
  is_disk_running_ = false;
  host_.reset();
  states_.reset();
  queue_.drop();
  state_log_.reset();
  disk_.plan().restart();
}

void PartitionMachine::crash() {
  if (!host_) return;
  if (scene_.chance(50)) return go_down();
  disk_.plan().add(Fault::crash(1 + scene_.random.below(6), kPoints.at(scene_.random.below(kPoints.size()))));
}

void PartitionMachine::go_down() {
  if (disk_.crashed()) scene_.count("crashes inside a disk operation");
  stop();
  if (scene_.chance(60)) {
    scene_.count("power losses");
    ++power_losses_;
    disk_.power_loss(scene_.chance(50) ? PowerLoss::kNothing : PowerLoss::kRandom, scene_.random.next());
  } else {
    scene_.count("process kills");
    disk_.process_crash();
  }
  after(scene_.up_to(scene_.fault("long elections", 20) ? 2500 : 100), [this] { start(); });
}

void PartitionMachine::trim() {
  if (!is_up()) return;
  const Offset end = state()->records_end();
  const Offset floor = end - std::min(scene_.random.below(scene_.chance(40) ? 2 : 40), end - state()->floor_offset());
  if (floor > state()->stable_offset()) scene_.count("trims into an open transaction");
  trimmed_to_ = std::max(trimmed_to_, floor);
  host()->propose(partition::Trim{floor}, [](const Result<node::PartitionView>&) {});
}

void PartitionMachine::restore(const SimStorage& backup, const std::string& directory) {
  stop();
  disk_.restore(SimStorage().snapshot());
  disk_.process().make_directories("/data/groups").value();
  disk_.copy_tree(backup, directory, kDirectory);
  start();
  if (!host_) return;
  const auto expect_stored = [this](const auto& stored) {
    if (!stored) scene_.violate(Violation::Kind::kUnexpected, stored.error().to_string());
  };
  for (const partition::BeginTransaction& fence : backup::restore_fences(state()->transactions())) host_->propose(fence, expect_stored);
  host_->append({entry::EntryDraft::gap(Offset(scene_.clock.wall().value()))}, expect_stored);
  queue_.run_until_idle();
}

}  // namespace sluice::sim::transactions
