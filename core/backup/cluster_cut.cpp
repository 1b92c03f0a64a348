// SPDX-License-Identifier: Apache-2.0
#include "core/backup/cluster_cut.hpp"

#include <algorithm>
#include <memory>
#include <mutex>
#include <vector>

#include "core/backup/catalog_reader.hpp"
#include "core/backup/coordinator_topic.hpp"
#include "core/backup/schema_topic.hpp"
#include "core/client/answer.hpp"
#include "core/node/errc.hpp"
#include "core/node/node.hpp"

namespace sluice::backup {
namespace {

constexpr std::chrono::seconds kPassTimeout{15};

struct CatalogMark {
  Op op{};
  std::uint64_t hash = 0;
  metadata::FeatureLevel level = metadata::FeatureLevel::kInitial;
  std::set<node::GroupDirectory> partitions{};
  std::set<GroupId> internal{};  // their records are positions, such as the offsets of consumer groups
  std::set<GroupId> schemas{};
  std::set<node::GroupDirectory> coordinator{};
};

struct PartitionMark {
  CommittedEntry last{};
  Offset next_offset{};
  std::set<std::string, std::less<>> sources{};  // connector keys
};
using PartitionMarks = std::map<node::GroupDirectory, PartitionMark>;

CatalogMark catalog_mark_of(const metadata::Catalog& catalog) {
  CatalogMark mark{catalog.applied(), catalog.hash(), catalog.feature_level(), partitions_of(catalog), {}, {}};
  for (const auto& [name, topic] : catalog.topics()) {
    if (name.stream != metadata::kInternalStream) continue;
    (name == schema_topic() ? mark.schemas : mark.internal).insert(topic.groups.begin(), topic.groups.end());
    if (name == coordinator_topic()) mark.coordinator.insert({topic.groups.front(), topic.incarnation});
  }
  return mark;
}

// Node::inspect_catalog and Node::inspect wait until the local replica has applied all that a confirmed primary has committed.
Result<CatalogMark> mark_catalog(node::Node& node) {
  return client::Answer<CatalogMark>::wait(kPassTimeout, [&](auto done) {
    node.inspect_catalog([done = std::move(done)](Result<const metadata::Catalog*> found) mutable {
      if (!found) return done(fail(std::move(found).error()));
      done(catalog_mark_of(**found));
    });
  });
}

Result<PartitionMark> partition_mark_of(const Result<node::PartitionView>& view) {
  if (!view) return fail(view.error());
  PartitionMark mark{{view->state->last_op(), view->state->last_identity()}, view->state->next_offset(), {}};
  for (const auto& [name, position] : view->state->sources()) mark.sources.emplace(partition::key_of(name));
  return mark;
}

// Collects the responses of all partitions, which arrive on several shards.
class MarkingPass {
 public:
  MarkingPass(std::size_t count, client::Answer<PartitionMarks>::Completer done) : missing_(count), done_(std::move(done)) {}

  void add(node::GroupDirectory group, Result<PartitionMark> mark) {
    const std::lock_guard lock(mutex_);
    if (missing_ == 0) return;
    if (!mark) {
      missing_ = 0;
      return done_(fail(std::move(mark).error()));
    }
    marks_.emplace(group, *std::move(mark));
    if (--missing_ == 0) done_(std::move(marks_));
  }

 private:
  std::mutex mutex_;
  std::size_t missing_;
  PartitionMarks marks_;
  client::Answer<PartitionMarks>::Completer done_;
};

std::unexpected<Error> catalog_changed() {
  return fail(node::Errc::kBusy, "topics or the feature level changed during the backup");
}

Result<PartitionMarks> mark_partitions(node::Node& node, const std::set<node::GroupDirectory>& groups) {
  if (groups.empty()) return PartitionMarks();
  auto marks = client::Answer<PartitionMarks>::wait(kPassTimeout, [&](auto done) {
    const auto pass = std::make_shared<MarkingPass>(groups.size(), std::move(done));
    for (const node::GroupDirectory group : groups)
      node.inspect(group.group, [pass, group](const Result<node::PartitionView>& view) { pass->add(group, partition_mark_of(view)); });
  });
  if (!marks && marks.error().is(node::Errc::kPartitionNotFound)) return catalog_changed();
  return marks;
}

// A state in `records` covers only records that are in `later`. It is safe to keep unless another partition of its source grew between.
void settle_sources(ClusterCut& cut, const PartitionMarks& records, const PartitionMarks& later) {
  std::map<std::string, std::vector<node::GroupDirectory>, std::less<>> grown;
  for (const auto& [group, mark] : later) {
    if (mark.next_offset == records.at(group).next_offset) continue;
    for (const std::string& key : mark.sources) grown[key].push_back(group);
  }
  for (auto& [group, partition] : cut.partitions) {
    if (partition.positions.op == partition.records.op) continue;
    for (const std::string& key : records.at(group).sources) {
      const auto found = grown.find(key);
      if (found == grown.end() || found->second == std::vector{group}) partition.settled_sources.insert(key);
    }
  }
}

}  // namespace

Result<ClusterCut> take_cut(node::Node& node) {
  SLUICE_TRY(const CatalogMark first, mark_catalog(node));
  SLUICE_TRY(const PartitionMarks positions, mark_partitions(node, first.partitions));
  // Taken between the passes, the catalog has every placement that an epoch names, and refers to no record beyond the cut.
  SLUICE_TRY(const CatalogMark catalog, mark_catalog(node));
  // No transaction has ended before a position without its decision, and every decided one has all its records in the next pass.
  SLUICE_TRY(const PartitionMarks decisions, mark_partitions(node, first.coordinator));
  SLUICE_TRY(const PartitionMarks records, mark_partitions(node, first.partitions));
  SLUICE_TRY(const PartitionMarks later, mark_partitions(node, first.partitions));
  SLUICE_TRY(const CatalogMark last, mark_catalog(node));
  if (catalog.partitions != first.partitions || last.partitions != first.partitions || last.level != catalog.level)
    return catalog_changed();
  ClusterCut cut{.cluster_id = node.cluster_id(), .catalog_op = catalog.op, .catalog_hash = catalog.hash};
  for (const auto& [group, mark] : positions) {
    // A schema is registered before a record uses it, so the third pass has the schemas of all records in the second.
    const PartitionMarks& end = first.schemas.contains(group.group) ? later : records;
    cut.partitions[group] = {.positions = mark.last, .records = first.internal.contains(group.group) ? mark.last : end.at(group).last};
  }
  for (const auto& [group, mark] : decisions) cut.partitions[group] = {.positions = mark.last, .records = mark.last};
  settle_sources(cut, records, later);
  return cut;
}

}  // namespace sluice::backup
