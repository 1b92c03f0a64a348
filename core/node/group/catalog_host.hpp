// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "core/base/clock.hpp"
#include "core/base/result.hpp"
#include "core/log/entry_log.hpp"
#include "core/metadata/catalog.hpp"
#include "core/node/disk/disk_room.hpp"
#include "core/node/group/group_host.hpp"

namespace sluice::node {

inline constexpr std::size_t kCatalogCommandsMax = 1024;  // in flight

// Whether the command is a ConfigureTopic that differs from its base only in retention. The primary accepts it at every feature level.
[[nodiscard]] bool changes_only_retention(const metadata::Command& command);

// The metadata group: its log and the catalog. Its checkpoint witnesses the directories of the partitions it knows, so none is written
// while one of them is still being made. Everything runs on the shard of group 0. Destroy as a PartitionHost.
class CatalogHost final : public StateMachine {
 public:
  using Done = std::move_only_function<void(Result<metadata::Change>)>;

  struct Options {
    std::function<void(Error)> on_fatal;
    std::function<void(Error)> on_warning;
    const DiskRoom* room = nullptr;  // what may be written; null: everything
    // Topics were created, changed or deleted: the partitions are out of step. Before anybody else hears of it.
    std::function<void()> on_change = {};
    std::function<void()> on_begins_anew = {};                                // as StateMachine::on_begins_anew
    std::atomic<metadata::FeatureLevel>* feature_level = nullptr;             // receives the catalog's level, for readers on other threads
    metadata::FeatureLevel initial_level = metadata::FeatureLevel::kInitial;  // the first command of an empty catalog raises it to this
  };
  CatalogHost(Options options, std::unique_ptr<log::EntryLog> log, metadata::Catalog catalog, const Clock& clock, const GroupStart& start,
              std::unique_ptr<GroupPeers> peers = nullptr);

  // Of a replica that has others: as GroupHost.
  void receive(const vsr::Message& message, const Cargo& cargo) { group_.receive(message, cargo); }
  [[nodiscard]] GroupHost& group() { return group_; }
  void set_fitness(bool fit) { group_.set_fitness(fit); }
  [[nodiscard]] bool leads() const { return group_.leads(); }
  [[nodiscard]] std::optional<Error> standstill() const { return group_.standstill(); }

  // Answers with what changed, once it is durable and applied. A topic is created in the view in which this replica
  // leads the group; one that does not refuses.
  void propose(metadata::Command command, Done done);
  // Whether the catalog is empty and must first be raised to Options::initial_level.
  [[nodiscard]] bool awaits_initial_level() const;
  // The partitions are in step with the catalog as it was behind `op`. No checkpoint is written before they are with what changed last.
  void reconciled(Op op);
  void close(std::move_only_function<void(Result<void>)> done) { group_.close(std::move(done)); }

  [[nodiscard]] const metadata::Catalog& catalog() const { return catalog_; }

 private:
  Result<void> apply(const entry::EntryView& entry) override;
  [[nodiscard]] ByteVector encode_checkpoint() const override { return catalog_.encode_snapshot(); }
  [[nodiscard]] bool may_checkpoint() const override { return reconciled_ >= changed_; }
  void on_commit() override { tell_change(); }
  // Commands have no offsets: every whole segment that the checkpoint covers may go.
  void on_checkpoint() override { group_.drop_before(Offset(0)); }
  void on_warning(const Error& error) override;
  void on_fenced(const Error& error) override;
  void on_begins_anew() override {
    if (options_.on_begins_anew) options_.on_begins_anew();
  }
  void tell_change();
  void publish_level() const;
  // Feature level 1 can log only a whole retention, so the primary merges the change into the newest one that it has proposed.
  [[nodiscard]] metadata::SetRetention merge_retention(const metadata::ConfigureTopic& change) const;

  Options options_;
  metadata::Catalog catalog_;
  metadata::Change last_change_;
  std::size_t in_flight_ = 0;
  std::vector<metadata::SetRetention> retention_in_flight_;  // oldest first

  Op changed_;  // the newest change to a topic; at the start, whatever was newest
  Op told_;
  Op reconciled_;
  GroupHost group_;  // last: its destructor answers what is in flight
};

}  // namespace sluice::node
