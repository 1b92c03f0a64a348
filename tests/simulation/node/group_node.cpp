// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/node/group_node.hpp"

#include <utility>

#include <fmt/format.h>

#include "core/log/read/read_ahead.hpp"
#include "core/node/disk/scrub_pace.hpp"
#include "core/node/replication/open_replica.hpp"
#include "core/storage/posix_storage.hpp"
#include "core/storage/witness_record.hpp"
#include "tests/simulation/vsr/describe.hpp"

namespace sluice::sim {
namespace {

constexpr GroupId kGroup{1};
constexpr Incarnation kIncarnation{1};
constexpr storage::WitnessHeader kRun{{1, 2}, {3, 4}};
constexpr std::chrono::milliseconds kScrubInterval{1000};
constexpr std::uint64_t kCompactStatesBytes = 20'000;  // small enough for the state log to be written anew

}  // namespace

GroupNode::GroupNode(const GroupMode& mode, View created, std::uint8_t index, std::uint64_t seed, const Clock& clock,
                     node::ReplicaLinks& links, Applied applied)
    : mode_(mode),
      created_(created),
      index_(index),
      clock_(clock),
      links_(links),
      applied_(std::move(applied)),
      machine_({.seed = seed, .file_sync_commits_names = true}),
      queue_(machine_, seed),
      witnesses_(*storage::WitnessFile::create(runtime_dir_.path(), kRun)) {}

std::optional<log::Witness> GroupNode::witness() const {
  const auto bytes = storage::read_file(storage::posix_storage(), witnesses_->path(), storage::kWitnessFileBytes);
  if (!bytes) return std::nullopt;
  const auto records = storage::decode_witness_file(*bytes, kRun);
  if (records.empty()) return std::nullopt;
  return log::Witness{records[0].op, records[0].id, records[0].commit};
}

Result<void> GroupNode::start(std::uint64_t number) {
  log::LogOptions options;
  options.directory = kGroupDirectory;
  options.group = kGroup;
  options.incarnation = kIncarnation;
  options.segment_bytes = log::kSegmentPageBytes + 3000;
  options.index_stride_bytes = 600;
  options.hot_bytes = 1000;
  options.witness = witness();
  options.must_exist = was_up_;
  options.verify_sealed = number % 2 == 0;
  options.clock = &clock_;
  options.prewrite = std::make_shared<log::PrewriteBudget>();
  options.read_ahead = std::make_shared<log::ReadAheadBudget>();
  SLUICE_CHECK(machine_.process().make_directories("/data/groups"));
  SLUICE_TRY(state_log_, node::StateLog::open(machine_.process(), "/data", kCompactStatesBytes));
  const node::ReplicaSeat seat{.self = vsr::ReplicaIndex(index_),
                               .quorums = *vsr::Quorums::of(mode_.replicas),
                               .nonce = number,
                               .jitter_seed = index_,
                               .created_view = created_,
                               .member_since = member_since_,
                               .always_synced = mode_.synced};
  SLUICE_TRY(node::OpenedReplica opened, node::open_replica(machine_.process(), queue_, std::move(options), *state_log_, seat));
  lost_logs_ += opened.set_aside ? 1 : 0;
  damaged_starts_ += opened.found.damaged.empty() ? 0 : 1;
  state_ = {};
  if (opened.checkpoint && opened.log->checkpoint_op() != Op(0)) {
    SLUICE_TRY(state_, partition::PartitionState::decode_checkpoint(opened.checkpoint->body));
  }
  SLUICE_CHECK(opened.log->replay(state_.last_op().next(), [&](const entry::EntryView& entry) -> Result<void> {
    if (entry.header().op > opened.found.applied()) return {};
    auto outcome = apply(entry);
    return outcome || node::is_op_outcome(outcome.error()) ? Result<void>() : outcome;
  }));
  states_.emplace(*state_log_, queue_, [](std::chrono::nanoseconds, std::move_only_function<void()>) {});
  fenced_ = begins_anew_ = scrubbing_ = false;
  scrub_ = {};
  left_.reset();
  epoch_ = opened.log->epoch();
  host_.emplace(std::move(opened.log), *this, clock_,
                node::GroupStart{.states = *states_, .witness = witnesses_->claim(kGroup, kIncarnation)},
                std::make_unique<node::GroupPeers>(links_, std::move(opened.found), std::move(opened.transfers)));
  was_up_ = true;
  return {};
}

Result<void> GroupNode::apply(const entry::EntryView& entry) {
  applied_(entry.header());
  return state_.apply(entry);
}

void GroupNode::scrub() {
  if (scrubbing_ || host_->closing() || host_->fenced()) return;
  const auto place = scrub_.next(host_->log().sealed_segments(), clock_.monotonic(), kScrubInterval);
  if (!place) return;
  scrubbing_ = true;
  host_->log().scrub(*place, node::kScrubStepBytes, host_->tracked<log::ScrubStep>([this](const Result<log::ScrubStep>& step) {
    scrubbing_ = false;
    if (!step) return;
    (void)scrub_.note(*step, clock_.monotonic());
    if (step->damage) host_->mend(*step->damage);
  }));
}

void GroupNode::on_mended(Op segment) {
  ++mended_segments_;
  scrub_.forget_damage(segment);
}

bool GroupNode::in_doubt() {
  if (!lost_power_) return false;
  if (!is_up() || host_->replica().status() != vsr::Status::kNormal || host_->replica().doubtful()) return true;
  const auto record = state_log_->find({kGroup, kIncarnation});
  const auto left = witness();
  lost_power_ = !record || record->doubtful_to != Op(0) || !left || left->op != host_->log().acknowledged_op();
  return lost_power_;
}

std::string GroupNode::text() {
  if (!host_) return "[down] ";
  const log::EntryLog& log = host_->log();
  return fmt::format("[{}{}, applied {}, log {}, of it written {}{}{}] ", vsr::describe(host_->replica()),
                     host_->replica().doubtful() ? ", in doubt" : "", host_->commit(), log.head().op, log.acknowledged_op(),
                     warning_.empty() ? "" : "; ", warning_);
}

void GroupNode::die() {
  truncations_ = truncations();
  host_.reset();
  states_.reset();
  queue_.drop();
}

bool GroupNode::leaves() {
  if (!begins_anew_) return false;
  if (!left_) {
    left_ = false;
    host_->close([this](const Result<void>&) { left_ = true; });
  }
  if (!*left_) return false;
  truncations_ = truncations();
  host_.reset();
  return true;
}

void GroupNode::end_process() {
  die();
  machine_.process_crash();
  machine_.plan().restart();
}

void GroupNode::lose_power(std::uint64_t seed) {
  die();
  machine_.power_loss(PowerLoss::kRandom, seed);
  machine_.plan().restart();
  witnesses_->release(kGroup, kIncarnation);
  lost_power_ = true;
}

void GroupNode::lose_disk() {
  lose_power(0);
  machine_.restore(SimStorage().snapshot());
  member_since_ = Op(kIncarnation.value() + 1);
}

}  // namespace sluice::sim
