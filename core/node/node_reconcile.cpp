// SPDX-License-Identifier: Apache-2.0
// Brings the partitions in step with the catalog: compares the two, takes away what has no topic, and opens what its topic lacks.
// Everything runs on the catalog's shard but for the file work, which runs on the I/O threads.
#include <unordered_set>
#include <utility>

#include <fmt/format.h>

#include "core/node/errc.hpp"
#include "core/node/node_impl.hpp"

namespace sluice::node {
namespace {

constexpr std::size_t kPartitionsAtOnce = 4;  // so that other groups' syncs find a free thread

bool is_made(const GroupSlot& slot) {
  return !slot.refused || slot.origin == Origin::kWitnessed;
}

}  // namespace

// Between the catalog and the groups that are there, and how far that is carried out.
struct Node::Impl::Difference {
  Op catalog;                          // as it was behind this op
  std::vector<SlotPtr> superfluous{};  // already taken from their callers
  std::vector<SlotPtr> reopening{};    // closed like those, but their files stay
  std::vector<OpeningPtr> missing{};
  bool whole = true;  // every partition has a directory, or will have one by then
  std::size_t closed = 0;
  std::size_t started = 0;
  std::size_t opened = 0;
  Reconciler::Task done{};
};

void Node::Impl::reconcile(Reconciler::Task done) {
  const auto is_closing = [this] {
    const std::shared_lock lock(groups_mutex);
    return closing;
  };
  if (std::exchange(catalog_must_reopen_, false) && !is_closing()) return reopen_catalog(std::move(done));
  std::vector<SlotPtr> reopening = withdraw_for_reopening();
  const auto difference = std::make_shared<Difference>(compare());
  difference->reopening = std::move(reopening);
  difference->done = std::move(done);
  close_superfluous(difference);
}

// Replaces each replica that has received a checkpoint with an unavailable slot, which compare() then opens again.
std::vector<SlotPtr> Node::Impl::withdraw_for_reopening() {
  std::vector<SlotPtr> withdrawn;
  if (!cluster) return withdrawn;
  const std::unique_lock lock(groups_mutex);
  for (auto& [group, slot] : groups) {
    if (closing || !slot->must_reopen) continue;
    const SlotPtr& old = withdrawn.emplace_back(std::exchange(slot, std::make_shared<GroupSlot>()));
    slot->directory = old->directory;
    slot->name = old->name;
    slot->shard = old->shard;
    slot->set_topic(old->topic);
    slot->origin = Origin::kReopened;
    slot->refused = installing_checkpoint(old->name);
  }
  return withdrawn;
}

Node::Impl::Difference Node::Impl::compare() {
  const metadata::Catalog& now = catalog->catalog();
  Difference out{.catalog = now.applied()};
  // The next start brings them in step.
  const auto nothing = [&now] { return Difference{.catalog = now.applied(), .whole = false}; };
  {
    const std::shared_lock lock(groups_mutex);
    if (closing) return nothing();
    std::size_t there = 0;
    for (const auto& [name, topic] : now.topics()) {
      for (std::size_t i = 0; i < topic.groups.size(); ++i) {
        const auto found = groups.find(topic.groups[i]);
        const GroupSlot* slot = found == groups.end() ? nullptr : found->second.get();
        there += slot == nullptr ? 0 : 1;
        if (slot == nullptr || (slot->refused && slot->refused->is(Errc::kPartitionUnavailable))) {
          // Callers read the old slot until the new one is published.
          out.missing.push_back(make_opening(topic, i, slot == nullptr ? Origin::kFresh : slot->origin));
        } else {
          out.whole = out.whole && is_made(*slot);
          update_options(found->second, topic);
        }
      }
    }
    if (there == groups.size()) return out;
  }
  std::unordered_set<GroupId> known;
  for (const auto& [name, topic] : now.topics()) known.insert(topic.groups.begin(), topic.groups.end());
  const std::unique_lock lock(groups_mutex);
  if (closing) return nothing();
  std::erase_if(groups, [&](const auto& item) {
    if (known.contains(item.first)) return false;
    out.superfluous.push_back(item.second);
    return true;
  });
  return out;
}

void Node::Impl::close_superfluous(const std::shared_ptr<Difference>& difference) {
  std::vector<SlotPtr> slots = difference->superfluous;
  slots.insert(slots.end(), difference->reopening.begin(), difference->reopening.end());
  if (slots.empty()) return open_missing(difference);
  const auto closed_one = [this, difference] {
    shard_of(kMetadataGroup).post([this, difference] {
      if (++difference->closed == difference->superfluous.size() + difference->reopening.size()) discard_superfluous(difference);
    });
  };
  for (const SlotPtr& slot : slots) {
    slot->shard->post([this, slot, closed_one] {
      if (!slot->host) return closed_one();
      disconnect_replica(slot->directory.group, slot->must_reopen
                                                    ? installing_checkpoint(slot->name)
                                                    : Error(Errc::kPartitionNotFound, fmt::format("{} was deleted", slot->name)));
      // The files are about to go: how the last flush went does not matter any more.
      slot->host->close([slot, closed_one](const Result<void>&) {
        slot->shard->post([slot, closed_one] {
          slot->host.reset();
          closed_one();
        });
      });
    });
  }
}

// The topic is gone whatever becomes of its files: the next start removes what is left of them.
void Node::Impl::discard_superfluous(const std::shared_ptr<Difference>& difference) {
  auto job = [this, difference]() -> Result<void> {
    for (const SlotPtr& slot : difference->superfluous) {
      if (witness_file) witness_file->release(slot->directory.group, slot->directory.incarnation);
      state_log->forget(slot->directory);
      auto moved = directory.move_to_trash(slot->directory);
      // A refused partition may have lost its directory before.
      if (moved || storage::is_absent(moved.error())) continue;
      warn(std::move(moved).error().with("partition", slot->name).with("while", "removing a deleted partition"));
    }
    return {};
  };
  shard_of(kMetadataGroup).io().submit(std::move(job), [this, difference](const Result<void>&) {
    io_threads->run([this] { empty_trash(); });
    open_missing(difference);
  });
}

// A few at a time, and published together: who sees one partition of a new topic sees all.
void Node::Impl::open_missing(const std::shared_ptr<Difference>& difference) {
  if (difference->missing.empty()) return finish_reconciliation(*difference);
  for (std::size_t i = 0; i < std::min(kPartitionsAtOnce, difference->missing.size()); ++i) open_next(difference);
}

void Node::Impl::open_next(const std::shared_ptr<Difference>& difference) {
  const OpeningPtr opening = difference->missing[difference->started++];
  const auto opened = std::make_shared<std::optional<OpenedPartition>>();
  auto job = [this, opening, opened]() -> Result<void> {
    SLUICE_TRY(*opened, open(*opening));
    return {};
  };
  shard_of(kMetadataGroup).io().submit(std::move(job), [this, difference, opening, opened](Result<void> outcome) {
    if (outcome) {
      adopt(*opening, *std::move(*opened));
    } else {
      opening->slot->refused = refusal(*opening->slot, outcome.error());
      // The checkpoint would say that its directory was made.
      difference->whole = difference->whole && is_made(*opening->slot);
      if (!has_slot(opening->slot->directory.group)) warn(*opening->slot->refused);
    }
    ++difference->opened;
    if (difference->started < difference->missing.size()) return open_next(difference);
    if (difference->opened < difference->missing.size()) return;
    {
      const std::unique_lock lock(groups_mutex);
      for (const OpeningPtr& made : difference->missing) groups.insert_or_assign(made->slot->directory.group, made->slot);
    }
    finish_reconciliation(*difference);
  });
}

void Node::Impl::finish_reconciliation(Difference& difference) {
  if (difference.whole) catalog->reconciled(difference.catalog);
  std::exchange(difference.done, {})();
}

bool Node::Impl::has_slot(GroupId group) {
  const std::shared_lock lock(groups_mutex);
  return groups.contains(group);
}

Result<void> Node::Impl::check_partitions(const metadata::Topic& topic) {
  const std::shared_lock lock(groups_mutex);
  for (const GroupId group : topic.groups) {
    const auto found = groups.find(group);
    if (found != groups.end() && found->second->refused) return fail(*found->second->refused);
    if (found == groups.end() && closing) return fail(Errc::kStopped, "the node is closing");
  }
  return {};
}

void Node::Impl::empty_trash() {
  const std::lock_guard lock(trash_mutex_);
  // What cannot be removed now is tried again at the next start.
  for (Error& failure : directory.empty_trash()) warn(std::move(failure).with("while", "removing a deleted partition"));
}

}  // namespace sluice::node
