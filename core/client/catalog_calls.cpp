// SPDX-License-Identifier: Apache-2.0
// The calls on topics and paused connectors.
#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "core/client/answer.hpp"
#include "core/client/client_impl.hpp"
#include "core/metadata/errc.hpp"
#include "core/metadata/kafka_configs.hpp"
#include "core/node/partition/retention.hpp"

namespace sluice::client {
namespace {

// The descriptions of many partitions on their way: each answer writes its own place, the last one ends the wait.
struct Description {
  explicit Description(Answer<std::vector<TopicInfo>>::Completer completer) : done(std::move(completer)) {}

  std::vector<TopicInfo> topics;
  std::atomic<std::size_t> waiting{1};  // one for the asking itself
  Answer<std::vector<TopicInfo>>::Completer done;

  void count_down() {
    if (waiting.fetch_sub(1, std::memory_order_acq_rel) == 1) done(std::move(topics));
  }
};

// Operations on the partitions of a topic: the last answer ends the wait, with the first error.
struct TopicOperations {
  explicit TopicOperations(Answer<void>::Completer completer) : done(std::move(completer)) {}

  std::mutex mutex;
  std::size_t waiting = 1;  // one for the asking itself
  Result<void> outcome;
  Answer<void>::Completer done;

  void count_down(Result<void> answered) {
    const std::lock_guard lock(mutex);
    if (!answered && outcome) outcome = std::move(answered);
    if (--waiting == 0) done(std::move(outcome));
  }
};

void fill_partition(PartitionInfo& info, Result<node::PartitionView> outcome) {
  if (!outcome) {
    info.refused = std::move(outcome).error();
    return;
  }
  info.first_offset = outcome->first_offset;
  info.next_offset = std::max(outcome->state->next_offset(), info.first_offset);
  if (const auto* open = outcome->state->transactions().oldest_open())
    info.open_transaction = {open->transactional_id, open->since, std::max(outcome->state->stable_offset(), info.first_offset)};
  info.gaps = outcome->state->offsets_without_records();
  const partition::CompactedPrefix& prefix = outcome->state->prefix();
  const node::CompactionStatus& local = *outcome->compaction;
  info.compaction = {prefix.end, prefix.records_from(info.first_offset), prefix.passes, prefix.removed, local.progress, local.failures,
                     local.error};
  info.size_bytes = outcome->size_bytes;
  if (const auto held = node::held_offsets(*outcome->state); !held.empty()) {
    const PartitionInfo uncompacted{.gaps = outcome->state->gaps()};
    const auto without_gaps = [&](Offset offset) { return Offset(uncompacted.records_between(Offset(0), offset)); };
    node::Retained stored{.whole = outcome->entries->sealed_segments(),
                          .size_bytes = info.size_bytes,
                          .floor = without_gaps(info.first_offset),
                          .next = without_gaps(info.next_offset)};
    for (auto& segment : stored.whole) segment.next_offset = without_gaps(segment.next_offset);
    for (const auto& [group, offset] : held) info.holds.push_back({group, node::bytes_from(stored, without_gaps(offset))});
  }
  for (const auto& [group, position] : outcome->state->consumers()) info.consumers.push_back({group, position.committed_next});
  info.undelivered_deleted = outcome->undelivered_deleted;
  info.clock_behind = outcome->dates->ahead();
  for (const node::ArrivalTimes::Mark& mark : outcome->dates->arrivals().marks()) {
    info.arrivals.push_back(
        {mark.next, std::chrono::duration_cast<std::chrono::microseconds>(outcome->dates->clock().monotonic() - mark.until)});
  }
  info.scrub.bytes = outcome->scrub->bytes();
  info.scrub.due_segments = outcome->scrub->due();
  for (const auto& [segment, error] : outcome->scrub->damage()) info.scrub.damage.push_back(error);
}

TopicInfo to_info(const metadata::Topic& topic) {
  TopicInfo info{topic.name, topic.incarnation, topic.options, {}};
  info.partitions.reserve(topic.groups.size());
  for (const GroupId group : topic.groups) {
    info.partitions.push_back({.index = PartitionIndex(narrow<std::uint32_t>(info.partitions.size())), .ref = {group}});
    info.partitions.back().is_added = !topic.added.empty() && info.partitions.size() > topic.added.front().first;
  }
  return info;
}

// The feature level is too low for the command, or the primary runs an older release.
bool is_too_new(const Result<void>& outcome) {
  return !outcome && (outcome.error().is(metadata::Errc::kFeatureLevel) || outcome.error().is(metadata::Errc::kTooNew));
}

}  // namespace

Result<std::vector<TopicInfo>> Client::Impl::describe(const std::vector<metadata::Topic>& topics) {
  return Answer<std::vector<TopicInfo>>::wait(kOperationDeadline, [&](auto done) {
    const auto description = std::make_shared<Description>(std::move(done));
    for (const metadata::Topic& topic : topics) description->topics.push_back(to_info(topic));
    for (TopicInfo& topic : description->topics) {
      for (PartitionInfo& partition : topic.partitions) {
        description->waiting.fetch_add(1, std::memory_order_relaxed);
        node.inspect(partition.ref.group, [description, &partition](Result<node::PartitionView> outcome) {
          fill_partition(partition, std::move(outcome));
          description->count_down();
        });
      }
    }
    description->count_down();
  });
}

Result<TopicInfo> Client::create_topic(const TopicName& name, const TopicOptions& options) {
  const Result<void> created = Answer<void>::wait(
      kOperationDeadline, [&](auto done) { impl_->node.propose(metadata::CreateTopic{name, options, View(0)}, std::move(done)); });
  if (const auto older = metadata::without_kafka_configs(options); is_too_new(created) && older && *older != options)
    return create_topic(name, *older);
  SLUICE_CHECK(created);
  return describe_topic(name);
}

Result<void> Client::delete_topic(const TopicName& name) {
  return Answer<void>::wait(kOperationDeadline, [&](auto done) { impl_->node.propose(metadata::DeleteTopic{name}, std::move(done)); });
}

Result<TopicInfo> Client::set_retention(const TopicName& name, const RetentionOptions& retention) {
  SLUICE_CHECK(metadata::validate(retention));
  SLUICE_CHECK(Answer<void>::wait(kOperationDeadline,
                                  [&](auto done) { impl_->node.propose(metadata::SetRetention{name, retention}, std::move(done)); }));
  return describe_topic(name);
}

Result<TopicInfo> Client::add_partitions(const TopicName& name, std::uint32_t total) {
  const Result<void> added = Answer<void>::wait(
      kOperationDeadline, [&](auto done) { impl_->node.propose(metadata::AddPartitions{name, total, View(0)}, std::move(done)); });
  SLUICE_TRY(const TopicInfo topic, describe_topic(name));
  // Also after an error, so that repeating an interrupted call finishes it.
  const Result<void> inherited = topic.partitions.size() == total ? impl_->inherit_consumers(topic) : Result<void>();
  SLUICE_CHECK(added);
  if (!inherited) {
    return fail(Error(inherited.error())
                    .with("note", "the partitions were added, but retention may not wait for stopped sinks there; repeat the request"));
  }
  return describe_topic(name);
}

Result<void> Client::Impl::inherit_consumers(const TopicInfo& topic) {
  const PartitionInfo& first = topic.partitions.front();
  if (first.refused) return fail(*first.refused);
  return Answer<void>::wait(kOperationDeadline, [&](auto done) {
    const auto operations = std::make_shared<TopicOperations>(std::move(done));
    std::vector<std::pair<PartitionRef, partition::RegisterGroup>> missing;
    for (const PartitionInfo& partition : topic.partitions) {
      if (!partition.is_added) continue;
      for (const PartitionInfo::Consumer& consumer : first.consumers) {
        if (std::ranges::count(partition.consumers, consumer.group, &PartitionInfo::Consumer::group) == 0)
          missing.push_back({partition.ref, {consumer.group}});
      }
    }
    operations->waiting += missing.size();
    for (auto& [ref, group] : missing) {
      propose(ref, std::move(group),
              [operations](auto outcome) { operations->count_down(outcome ? Result<void>() : fail(std::move(outcome).error())); });
    }
    operations->count_down({});
  });
}

Result<TopicInfo> Client::configure_topic(const TopicName& name, const TopicOptions& options, const std::optional<TopicOptions>& base) {
  SLUICE_CHECK(metadata::validate(options));
  const Result<void> changed = Answer<void>::wait(
      kOperationDeadline, [&](auto done) { impl_->node.propose(metadata::ConfigureTopic{name, options, base}, std::move(done)); });
  if (changed) return describe_topic(name);
  if (!is_too_new(changed)) return fail(changed.error());
  if (const auto older = metadata::without_kafka_configs(options); older && *older != options && !options.uses_record_time)
    return configure_topic(name, *older, base);
  // Retention can also change without a base at feature level 1, and under a primary of release 0.1, which cannot merge.
  SLUICE_TRY(TopicInfo topic, describe_topic(name));
  const TopicOptions merged = metadata::merge_options(topic.options, base.value_or(topic.options), options);
  topic.options.retention = merged.retention;
  if (topic.options != merged) return fail(changed.error());
  return set_retention(name, merged.retention);
}

std::optional<KeyLayout> Client::key_layout(PartitionRef partition) const {
  return impl_->node.key_layout(partition.group);
}

Result<TopicInfo> Client::purge_topic(const TopicName& name) {
  SLUICE_TRY(const TopicInfo topic, describe_topic(name));
  for (const PartitionInfo& partition : topic.partitions) {
    if (partition.refused) return fail(*partition.refused);
  }
  SLUICE_CHECK(Answer<void>::wait(kOperationDeadline, [&](auto done) {
    const auto purge = std::make_shared<TopicOperations>(std::move(done));
    purge->waiting += topic.partitions.size();
    for (const PartitionInfo& partition : topic.partitions) {
      impl_->node.purge(partition.ref.group, [purge, index = partition.index](Result<node::PartitionView> outcome) {
        purge->count_down(outcome ? Result<void>() : fail(std::move(outcome).error().with("partition", std::to_string(index.value()))));
      });
    }
    purge->count_down({});
  }));
  return describe_topic(name);
}

Result<std::uint64_t> Client::free_delivered(PartitionRef partition, Offset limit) {
  return Answer<std::uint64_t>::wait(kOperationDeadline,
                                     [&](auto done) { impl_->node.free_delivered(partition.group, limit, std::move(done)); });
}

Result<TopicInfo> Client::describe_topic(const TopicName& name) {
  SLUICE_TRY(const metadata::Topic topic, Answer<metadata::Topic>::wait(kOperationDeadline, [&](auto done) {
               impl_->node.inspect_catalog([name, done = std::move(done)](Result<const metadata::Catalog*> catalog) mutable {
                 if (!catalog) return done(fail(std::move(catalog).error()));
                 const metadata::Topic* found = (*catalog)->find(name);
                 if (found == nullptr)
                   return done(fail(metadata::Errc::kTopicNotFound, fmt::format("topic '{}' does not exist", to_string(name))));
                 done(*found);
               });
             }));
  SLUICE_TRY(std::vector<TopicInfo> described, impl_->describe({topic}));
  return std::move(described.front());
}

Result<std::vector<TopicInfo>> Client::list_topics() {
  SLUICE_TRY(const auto topics, Answer<std::vector<metadata::Topic>>::wait(kOperationDeadline, [&](auto done) {
               impl_->node.inspect_catalog([done = std::move(done)](Result<const metadata::Catalog*> catalog) mutable {
                 if (!catalog) return done(fail(std::move(catalog).error()));
                 std::vector<metadata::Topic> out;
                 for (const auto& [name, topic] : (*catalog)->topics()) out.push_back(topic);
                 done(std::move(out));
               });
             }));
  return impl_->describe(topics);
}

Result<std::map<TopicName, Incarnation>> Client::topic_incarnations() {
  return Answer<std::map<TopicName, Incarnation>>::wait(kOperationDeadline, [&](auto done) {
    impl_->node.inspect_catalog([done = std::move(done)](Result<const metadata::Catalog*> catalog) mutable {
      if (!catalog) return done(fail(std::move(catalog).error()));
      std::map<TopicName, Incarnation> topics;
      for (const auto& [name, topic] : (*catalog)->topics()) topics.emplace_hint(topics.end(), topic.name, topic.incarnation);
      done(std::move(topics));
    });
  });
}

bool Client::accepts_state_patches() const {
  return impl_->node.feature_level() >= metadata::FeatureLevel::kStatePatches;
}

bool Client::accepts_row_blocks() const {
  return impl_->node.feature_level() >= metadata::FeatureLevel::kRowBlocks;
}

Result<void> Client::set_paused(const std::string& connector, bool paused) {
  return Answer<void>::wait(kOperationDeadline,
                            [&](auto done) { impl_->node.propose(metadata::SetPaused{connector, paused}, std::move(done)); });
}

Result<std::set<std::string>> Client::paused_connectors() {
  return Answer<std::set<std::string>>::wait(kOperationDeadline, [&](auto done) {
    impl_->node.inspect_catalog([done = std::move(done)](Result<const metadata::Catalog*> catalog) mutable {
      if (!catalog) return done(fail(std::move(catalog).error()));
      const auto& paused = (*catalog)->paused();
      done(std::set<std::string>(paused.begin(), paused.end()));
    });
  });
}

Result<std::map<std::string, std::uint64_t>> Client::definition_revisions() {
  using Revisions = std::map<std::string, std::uint64_t>;
  return Answer<Revisions>::wait(kOperationDeadline, [&](auto done) {
    impl_->node.inspect_catalog([done = std::move(done)](Result<const metadata::Catalog*> catalog) mutable {
      if (!catalog) return done(fail(std::move(catalog).error()));
      Revisions revisions;
      for (const auto& [key, stored] : (*catalog)->stored_definitions()) revisions[key] = stored.revision.value();
      done(std::move(revisions));
    });
  });
}

Result<metadata::StoredDefinition> Client::read_definition(const std::string& connector) {
  return Answer<metadata::StoredDefinition>::wait(kOperationDeadline, [&](auto done) {
    impl_->node.inspect_catalog([connector, done = std::move(done)](Result<const metadata::Catalog*> catalog) mutable {
      if (!catalog) return done(fail(std::move(catalog).error()));
      const auto& stored = (*catalog)->stored_definitions();
      done(stored.contains(connector) ? stored.at(connector) : metadata::StoredDefinition());
    });
  });
}

Result<void> Client::store_definition(const metadata::StoreDefinition& command) {
  return Answer<void>::wait(kOperationDeadline, [&](auto done) { impl_->node.propose(command, std::move(done)); });
}

}  // namespace sluice::client
