// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/vsr/world.hpp"

#include <algorithm>

#include "core/base/mutation.hpp"
#include "core/vsr/standing.hpp"

namespace sluice::vsr {
namespace {

// Groups run one after the other for so long.
constexpr milliseconds kSlice{10};

// As whoever knows this catalog would command; it may be another one by then.
metadata::Command any_tenure(SeededRandom& random, const metadata::Catalog& catalog) {
  const std::string key = fmt::format("c{}", random.below(3));
  const auto connector = catalog.connectors().find(key);
  if (connector == catalog.connectors().end()) return metadata::DefineConnector{key, Op(0), {}};
  switch (random.below(8)) {
    case 0:
      return metadata::RemoveConnector{key};
    case 1:
      return metadata::DefineConnector{key, connector->second.revision, ByteVector(random.below(100))};
    default:
      return metadata::PlaceConnector{key, {random.below(kReplicasMax), 0}};
  }
}

}  // namespace

World::World(std::size_t node_count, std::uint64_t seed)
    : seed_(seed), metadata_(node_count, seed), catalogs_(node_count), member_since_(node_count) {}

void World::run(milliseconds time) {
  for (; time > milliseconds(0) && wrong().empty(); time -= kSlice) {
    metadata_.run(kSlice);
    for (std::uint8_t node = 0; node < size(); ++node) reconcile(node);
    deliver_strays();
    for (auto& [incarnation, group] : groups_) group.cluster->run(kSlice);
  }
  for (std::uint8_t node = 0; node < size(); ++node) finish_crash(node);
}

void World::finish_crash(std::uint8_t node) {
  bool up = false;
  bool down = false;
  each_at(node, [&](const Cluster& group) { (group.is_up(node) ? up : down) = true; });
  if (up && down) crash(node);
}

bool World::command(const metadata::Command& command) {
  const auto at = metadata_.primary();
  const auto append = [&](const metadata::Command& one) {
    return metadata_.append_at(*at, *entry::EntryDraft::operation(entry::EntryKind::kCatalogCommand, metadata::encode(one)));
  };
  if (!at || !append(command)) return false;
  (void)append(any_tenure(tenures_, catalogs_[*at]));
  return true;
}

// The primary writes the view in which it mints the command into it.
bool World::create(const std::string& topic) {
  const auto at = metadata_.primary();
  return at && command(metadata::CreateTopic{{"s", topic}, {}, metadata_.replica(*at).view()});
}

bool World::remove(const std::string& topic) {
  return command(metadata::DeleteTopic{{"s", topic}});
}

bool World::append(const std::string& topic) {
  Group* group = find(topic);
  return group != nullptr && group->cluster->propose();
}

// Brings the replicas of a node in step with the commands that it has applied.
void World::reconcile(std::uint8_t node) {
  if (!metadata_.is_up(node)) return;
  metadata::Catalog& catalog = catalogs_[node];
  while (catalog.applied() < metadata_.applied(node) && metadata_.checks().wrong().empty()) {
    const Op op = catalog.applied().next();
    const auto change = catalog.apply(op, *metadata::decode_command(metadata_.checks().committed(op).view->body()));
    if (!change) continue;
    if (change->created) begin(node, *change->created);
    if (!change->deleted) continue;
    Group& group = groups_.at(change->deleted->incarnation);
    group.here[node] = false;
    group.cluster->crash(node);
    if (std::ranges::none_of(group.here, [](bool here) { return here; })) ++counts_.deleted;
  }
}

void World::begin(std::uint8_t node, const metadata::Topic& topic) {
  const auto [at, fresh] = groups_.try_emplace(topic.incarnation);
  Group& group = at->second;
  if (fresh) {
    ++counts_.created;
    group.before = find(topic.name.topic);
    counts_.recreated += group.before != nullptr ? 1 : 0;
    group.topic = topic.name.topic;
    group.here.resize(size());
    group.cluster = std::make_unique<Cluster>(size(), seed_ + topic.incarnation.value(), topic.created_view, 0, topic.incarnation);
    group.cluster->faults = faults_;
    group.cluster->checkpoint_every = checkpoint_every_;
    group.cluster->share_nodes(metadata_);
    if (trace_)
      group.cluster->trace = [this, name = fmt::format("{}:{} ", group.topic, topic.incarnation)](const std::string& line) {
        trace_(name + line);
      };
  }
  const View now = metadata_.replica(node).view();
  counts_.born_later += now != topic.created_view ? 1 : 0;
  group.here[node] = true;
  const Evidence evidence{.group = topic.incarnation, .created_view = topic.created_view, .member_since = member_since_[node]};
  if (standing_of(evidence) == Standing::kAmnesiac) return group.cluster->restart_wiped(node);
  group.cluster->begin(node, SLUICE_MUTATED(kVsrBornInLocalView) ? now : topic.created_view);
}

// Some nodes still have a group that is deleted, while others have the next one of that name already.
void World::deliver_strays() {
  for (auto& [incarnation, group] : groups_) {
    for (std::uint8_t node = 0; group.before != nullptr && node < size(); ++node) {
      if (group.here[node] && !group.before->here[node]) group.cluster->take_strays(*group.before->cluster, node);
    }
  }
}

// The newest of that name.
World::Group* World::find(const std::string& topic) {
  Group* found = nullptr;
  for (auto& [incarnation, group] : groups_) {
    if (group.topic == topic) found = &group;
  }
  return found;
}

Cluster* World::group(const std::string& topic) const {
  Cluster* found = nullptr;
  for (const auto& [incarnation, group] : groups_) {
    if (group.topic == topic && std::ranges::any_of(group.here, [](bool here) { return here; })) found = group.cluster.get();
  }
  return found;
}

void World::crash(std::uint8_t node) {
  metadata_.crash(node);
  for (auto& [incarnation, group] : groups_) group.cluster->crash(node);
}

void World::restart(std::uint8_t node) {
  metadata_.restart(node);
  for (auto& [incarnation, group] : groups_) {
    if (group.here[node]) group.cluster->restart(node);
  }
}

void World::restart_wiped(std::uint8_t node) {
  for (auto& [incarnation, group] : groups_) {
    group.here[node] = false;
    group.cluster->wipe(node);
  }
  catalogs_[node] = {};
  member_since_[node] = metadata_.checks().committed();
  metadata_.restart_wiped(node);
}

bool World::in_doubt(std::uint8_t node) const {
  if (metadata_.in_doubt(node) || catalogs_[node].applied() < member_since_[node]) return true;
  return std::ranges::any_of(groups_, [&](const auto& item) { return item.second.here[node] && item.second.cluster->in_doubt(node); });
}

void World::isolate(std::uint8_t node) {
  metadata_.isolate(node);
  for (auto& [incarnation, group] : groups_) group.cluster->isolate(node);
}

void World::heal() {
  metadata_.heal();
  for (auto& [incarnation, group] : groups_) group.cluster->heal();
}

void World::set_faults(const Faults& faults) {
  metadata_.faults = faults_ = faults;
  for (auto& [incarnation, group] : groups_) group.cluster->faults = faults;
}

std::string World::wrong() const {
  if (!metadata_.checks().wrong().empty()) return metadata_.checks().wrong();
  for (const auto& [incarnation, group] : groups_) {
    if (!group.cluster->checks().wrong().empty())
      return fmt::format("{} ({}:{})", group.cluster->checks().wrong(), group.topic, incarnation);
  }
  return {};
}

bool World::converged() const {
  if (!metadata_.converged()) return false;
  if (std::ranges::any_of(catalogs_, [&](const metadata::Catalog& catalog) { return catalog != catalogs_.front(); })) return false;
  return std::ranges::all_of(groups_, [](const auto& item) {
    const Group& group = item.second;
    return std::ranges::none_of(group.here, [](bool here) { return here; }) || group.cluster->converged();
  });
}

std::string World::text() const {
  std::string out = "metadata " + metadata_.text();
  for (const auto& [incarnation, group] : groups_) out += fmt::format("{}:{} {}", group.topic, incarnation, group.cluster->text());
  return out;
}

std::uint64_t World::hash() const {
  std::uint64_t hash = metadata_.hash();
  for (const auto& [incarnation, group] : groups_) hash = hash * 0x9E3779B97F4A7C15ULL + group.cluster->hash();
  return hash;
}

void World::trace_to(std::function<void(const std::string&)> trace) {
  trace_ = std::move(trace);
  if (trace_) metadata_.trace = [this](const std::string& line) { trace_("catalog " + line); };
}

void World::Counts::add(const Counts& other) {
  created += other.created;
  deleted += other.deleted;
  recreated += other.recreated;
  born_later += other.born_later;
  caught_up += other.caught_up;
}

World::Counts World::counts() const {
  Counts counts = counts_;
  counts.caught_up = metadata_.counts.installs;
  return counts;
}

std::size_t World::events() const {
  std::size_t events = metadata_.counts.events;
  for (const auto& [incarnation, group] : groups_) events += group.cluster->counts.events;
  return events;
}

}  // namespace sluice::vsr
