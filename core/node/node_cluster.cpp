// SPDX-License-Identifier: Apache-2.0
// The parts of a node's start and reconciliation that differ when its groups are replicated.
#include "core/node/cluster/level_agreement.hpp"
#include "core/node/node_impl.hpp"

namespace sluice::node {

Result<void> Node::Impl::open_cluster(std::unique_ptr<Membership> membership) {
  // A node that has met a peer has a record of the catalog. Without its records it would vote as if it had acknowledged nothing.
  const MemberState member = membership->state();
  if (member.start_used && member.life.generation() != vsr::Generation(0) && !state_log->find(kCatalogDirectory))
    return fail(membership->mark_stale());
  Cluster::Host host{{},
                     *options.clock,
                     room,
                     feature_level,
                     [this](Error error) { warn(std::move(error)); },
                     [this](Error error) { fatal(std::move(error)); },
                     clock};
  for (const auto& shard : shards) host.shards.push_back(shard.get());
  SLUICE_TRY(cluster, Cluster::open(*options.cluster, std::move(membership), std::move(host)));
  return {};
}

Result<OpenedReplica> Node::Impl::open_replica_of(log::LogOptions log, View created_view, bool always_synced) {
  const GroupId group = log.group;
  SLUICE_TRY(OpenedReplica opened, open_replica(*options.storage, shard_of(group).io(), std::move(log), *state_log,
                                                cluster->seat_for(group, created_view, always_synced)));
  opened.report.mint_from.reset();  // a replica gets a lost tail from its peers and leaves no gap
  if (opened.set_aside) {
    warn(
        Error(Errc::kReplicaBehind, fmt::format("an incomplete or corrupt log was moved to '{}' and is being rebuilt from the other nodes. "
                                                "Delete that directory once the cluster is healthy",
                                                *opened.set_aside)));
  }
  return opened;
}

Result<OpenedPartition> Node::Impl::open_partition_replica(Opening& opening, log::LogOptions log) {
  GroupSlot& slot = *opening.slot;
  if (slot.origin == Origin::kReopened) log.witness.reset();  // it describes the previous run
  SLUICE_TRY(OpenedReplica opened,
             open_replica_of(std::move(log), opening.topic.origin_of(opening.index).created_view, opening.topic.options.enforce_fsync));
  SLUICE_TRY(partition::PartitionState state, replay_partition(*opened.log, opened.checkpoint, opened.found.applied()));
  slot.agent = std::make_shared<ReplicaAgent>(slot.directory, slot.name, cluster->replicas_of(slot.directory.group).peers());
  auto peers = std::make_unique<GroupPeers>(*slot.agent, std::move(opened.found), std::move(opened.transfers));
  peers->room = &room;
  return OpenedPartition{std::move(opened.log), std::move(state), std::move(opened.report), std::move(peers)};
}

Result<OpenedCatalog> Node::Impl::open_catalog_replica(log::LogOptions log, ReplicaAgent& agent) {
  SLUICE_TRY(OpenedReplica opened, open_replica_of(std::move(log), View(0), true));
  SLUICE_TRY(metadata::Catalog state, replay_catalog(*opened.log, opened.checkpoint, opened.found.applied()));
  return OpenedCatalog{std::move(opened.log), std::move(state), std::move(opened.report),
                       std::make_unique<GroupPeers>(agent, std::move(opened.found), std::move(opened.transfers))};
}

std::shared_ptr<ReplicaAgent> Node::Impl::make_catalog_agent() {
  return std::make_shared<ReplicaAgent>(kCatalogDirectory, "catalog", cluster->replicas_of(kMetadataGroup).peers());
}

void Node::Impl::disconnect_replica(GroupId group, const Error& cause) {
  if (cluster) cluster->replicas_of(group).remove(group, cause);
}

Error Node::Impl::installing_checkpoint(const std::string& name) {
  return {Errc::kPartitionUnavailable, fmt::format("{} is being replaced with a checkpoint from another node", name)};
}

// Part of a reconciliation, so readers of the catalog and close() wait for it.
void Node::Impl::reopen_catalog(Reconciler::Task done) {
  disconnect_replica(kMetadataGroup, installing_checkpoint("the catalog"));
  auto reopen = [this, done = std::move(done)]() mutable {
    catalog.reset();
    const auto agent = make_catalog_agent();
    const auto opened = std::make_shared<OpenedCatalog>();
    auto job = [this, agent, opened]() -> Result<void> {
      log::LogOptions log = catalog_log_options();
      log.witness.reset();
      SLUICE_TRY(*opened, open_catalog_replica(std::move(log), *agent));
      return {};
    };
    shard_of(kMetadataGroup).io().submit(std::move(job), [this, agent, opened, done = std::move(done)](Result<void> result) mutable {
      if (!result) return fatal(std::move(result).error().with("partition", "catalog"));
      catalog_agent = agent;
      adopt_catalog(std::move(*opened));
      reconcile(std::move(done));
    });
  };
  catalog->close([this, reopen = std::move(reopen)](const Result<void>&) mutable { shard_of(kMetadataGroup).post(std::move(reopen)); });
}

void Node::Impl::forward_command(const metadata::Command& command, Completion<void> done) {
  if (const auto* raise = std::get_if<metadata::RaiseFeatureLevel>(&command)) {
    if (auto agreed = check_all_require(cluster->status(), raise->level); !agreed) return done(std::move(agreed));
  }
  if (auto allowed = check_forwardable(command); !allowed) return done(std::move(allowed));
  auto in_step = [this, command](Completion<void> answer) {
    const auto* create = std::get_if<metadata::CreateTopic>(&command);
    const metadata::Topic* topic = create != nullptr ? catalog->catalog().find(create->name) : nullptr;
    if (const auto* add = std::get_if<metadata::AddPartitions>(&command)) topic = catalog->catalog().find(add->name);
    answer(topic != nullptr ? check_partitions(*topic) : Result<void>());
  };
  catalog_agent->submit({.kind = RequestKind::kCommand, .body = share(encode(command))}, true,
                        [this, in_step, done = std::move(done)](Result<Committed> result) mutable {
                          if (!result) return done(fail(std::move(result).error()));
                          partitions.when_in_step([in_step, done = std::move(done)]() mutable { in_step(std::move(done)); });
                        });
}

}  // namespace sluice::node
