// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/catalog.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "core/base/checksum.hpp"
#include "core/base/overload.hpp"
#include "core/metadata/errc.hpp"

namespace sluice::metadata {
namespace {

std::unexpected<Error> malformed_snapshot(std::string_view what) {
  return fail(Errc::kMalformed, fmt::format("catalog snapshot: {}", what));
}

Result<Topic> decode_snapshot_topic(ByteReader& reader) {
  Topic topic;
  SLUICE_TRY(topic.name, decode_topic_name(reader));
  const auto incarnation = reader.get<std::uint64_t>();
  const auto view = reader.get<std::uint32_t>();
  SLUICE_TRY(topic.options, decode_topic_options(reader));
  topic.incarnation = Incarnation(*incarnation);
  topic.created_view = View(*view);
  if (const auto valid = validate(topic.name); !valid) return malformed_snapshot(valid.error().message());
  if (const auto valid = validate(topic.options); !valid) return malformed_snapshot(valid.error().message());
  topic.groups.reserve(topic.options.partitions);
  for (std::uint32_t i = 0; i < topic.options.partitions; ++i) {
    const auto group = reader.get<std::uint64_t>();
    if (!group) return malformed_snapshot("group ids run past the end");
    topic.groups.emplace_back(*group);
  }
  return topic;
}

// Release 0.1 had a table of consumer groups that no daemon used. Returns false if it is truncated.
bool skip_consumer_groups(ByteReader& reader) {
  const auto groups = reader.get<std::uint32_t>();
  if (!groups) return false;
  for (std::uint32_t group = 0; group < *groups; ++group) {
    if (!decode_topic_name(reader) || !reader.get_sized() || !reader.get<std::uint64_t>()) return false;
    const auto members = reader.get<std::uint32_t>();
    if (!members) return false;
    for (std::uint32_t member = 0; member < *members; ++member) {
      if (!reader.get_sized() || !reader.get<std::uint64_t>()) return false;
    }
  }
  return true;
}

// Compaction compares keys within one partition. Kafka lets keys move all the same, so its rule applies to a policy that is stored as a
// Kafka config.
Result<void> check_moved_keys(const TopicName& name, const TopicOptions& options, FeatureLevel level) {
  if (options.kafka_configs.contains("cleanup.policy")) return {};
  return fail(Errc::kInvalidOption,
              fmt::format("topic '{}' cannot both be compacted and have added partitions; create a new topic{}", to_string(name),
                          level < FeatureLevel::kStatePatches ? ". Kafka clients may do this after `sluice cluster upgrade --yes`" : ""));
}

}  // namespace

const Topic* Catalog::find(const TopicName& name) const {
  const auto found = topics_.find(name);
  return found == topics_.end() ? nullptr : &found->second;
}

Result<void> Catalog::check(const Command& command) const {
  SLUICE_CHECK(check_level(command, feature_level_));
  return std::visit(
      Overload{
          [&](const CreateTopic& create) { return check_create(create); },
          [&](const DeleteTopic& remove) { return check_topic(remove.name); },
          [&](const SetRetention& set) -> Result<void> {
            SLUICE_CHECK(check_topic(set.name));
            return validate(set.retention);
          },
          [&](const SetPaused& set) { return check_paused(set); },
          [&](const AddPartitions& add) { return check_add(add); },
          [&](const ConfigureTopic& configure) -> Result<void> {
            SLUICE_CHECK(check_topic(configure.name));
            const TopicOptions& current = topics_.at(configure.name).options;
            const TopicOptions merged = merge_options(current, configure.base.value_or(current), configure.options);
            SLUICE_CHECK(validate(merged));
            if (merged.cleanup != current.cleanup && current.cleanup == Cleanup::kDelete && !topics_.at(configure.name).added.empty())
              SLUICE_CHECK(check_moved_keys(configure.name, merged, feature_level_));
            if (merged.segment_bytes != current.segment_bytes)
              SLUICE_CHECK(check_level("changing segment_bytes", FeatureLevel::kStatePatches, feature_level_));
            return check_changeable(current, merged);
          },
          [](const RetiredCommand&) { return Result<void>(); },
          [&](const StoreDefinition& store) { return stored_.check(store); },
          [](const RaiseFeatureLevel& raise) -> Result<void> {
            SLUICE_CHECK(read_feature_level(std::to_underlying(raise.level), "the command"));
            return {};
          },
          [&](const auto& of_connector) { return connectors_.check(of_connector); },
      },
      command);
}

Result<void> Catalog::check_create(const CreateTopic& create) const {
  SLUICE_CHECK(validate(create.name));
  SLUICE_CHECK(validate(create.options));
  if (topics_.contains(create.name)) return fail(Errc::kTopicExists, fmt::format("topic '{}' exists already", to_string(create.name)));
  return check_capacity(create.options.partitions);
}

Result<void> Catalog::check_add(const AddPartitions& add) const {
  SLUICE_CHECK(check_topic(add.name));
  TopicOptions options = topics_.at(add.name).options;
  const std::uint32_t current = std::exchange(options.partitions, add.total);
  if (add.total <= current) {
    return fail(Errc::kInvalidOption, fmt::format("topic '{}' already has {} partition(s); the new total must be higher, not {}",
                                                  to_string(add.name), current, add.total));
  }
  SLUICE_CHECK(validate(options));
  if (options.cleanup != Cleanup::kDelete) SLUICE_CHECK(check_moved_keys(add.name, options, feature_level_));
  return check_capacity(add.total - current);
}

Result<void> Catalog::check_capacity(std::uint32_t more_partitions) const {
  if (group_count_ + more_partitions <= kGroupsMax) return {};
  return fail(Errc::kLimit, fmt::format("{} more partitions would make {}, at most {} are allowed in all", more_partitions,
                                        group_count_ + more_partitions, kGroupsMax));
}

Result<void> Catalog::check_topic(const TopicName& name) const {
  if (!topics_.contains(name)) return fail(Errc::kTopicNotFound, fmt::format("topic '{}' does not exist", to_string(name)));
  return {};
}

Result<void> Catalog::check_paused(const SetPaused& set) const {
  SLUICE_CHECK(validate_connector_key(set.connector));
  if (set.paused && paused_.size() >= kPausedMax && !paused_.contains(set.connector)) {
    return fail(Errc::kLimit, fmt::format("{} connectors are paused already, no more are allowed", kPausedMax));
  }
  return {};
}

Result<Change> Catalog::apply(Op op, const Command& command) {
  SLUICE_ASSERT(op > applied_, "op {} applied {}", op, applied_);
  applied_ = op;
  SLUICE_CHECK(check(command));
  Change change;
  std::visit(Overload{
                 [&](const CreateTopic& create) { change.created = apply_create(create); },
                 [&](const DeleteTopic& remove) { change.deleted = apply_delete(remove); },
                 [&](const SetRetention& set) {
                   TopicOptions& current = topics_.at(set.name).options;
                   TopicOptions wanted = current;
                   wanted.retention = set.retention;
                   current = merge_options(current, current, wanted);
                   change.options_changed = true;
                 },
                 [&](const SetPaused& set) {
                   if (set.paused) {
                     paused_.insert(set.connector);
                   } else {
                     paused_.erase(set.connector);
                   }
                 },
                 [&](const AddPartitions& add) { change.extended = apply_add(add); },
                 [&](const ConfigureTopic& configure) {
                   TopicOptions& current = topics_.at(configure.name).options;
                   current = merge_options(current, configure.base.value_or(current), configure.options);
                   change.options_changed = true;
                 },
                 [](const RetiredCommand&) {},
                 [&](const StoreDefinition& store) { stored_.apply(op, store); },
                 [&](const RaiseFeatureLevel& raise) { feature_level_ = std::max(feature_level_, raise.level); },
                 [&](const auto& of_connector) { connectors_.apply(op, of_connector); },
             },
             command);
  return change;
}

Topic Catalog::apply_create(const CreateTopic& create) {
  Topic topic{create.name, Incarnation(applied_.value()), create.created_view, create.options, {}};
  assign_groups(topic);
  topics_.emplace(create.name, topic);
  return topic;
}

Topic Catalog::apply_add(const AddPartitions& add) {
  Topic& topic = topics_.at(add.name);
  topic.added.push_back({topic.options.partitions, {Incarnation(applied_.value()), add.created_view}});
  topic.options.partitions = add.total;
  assign_groups(topic);
  return topic;
}

void Catalog::assign_groups(Topic& topic) {
  for (; topic.groups.size() < topic.options.partitions; ++group_count_) {
    topic.groups.push_back(next_group_);
    next_group_ = next_group_.next();
  }
}

Topic Catalog::apply_delete(const DeleteTopic& remove) {
  auto node = topics_.extract(remove.name);
  group_count_ -= node.mapped().groups.size();
  return std::move(node.mapped());
}

std::uint64_t Catalog::hash() const {
  return xxh3_64(encode_snapshot());
}

ByteVector Catalog::encode_snapshot() const {
  ByteVector out;
  ByteWriter writer(out);
  // Where there is nothing that came with version 3, the release before reads it too.
  std::uint16_t version = connectors_.all().empty() ? 2 : 3;
  if (!stored_.all().empty()) version = 5;
  if (feature_level_ > FeatureLevel::kInitial) version = 6;
  for (const auto& [name, topic] : topics_)
    version = std::max({version, required_version(name, topic.options), topic.added.empty() ? version : std::uint16_t{7}});
  writer.put(version);
  writer.put(applied_.value());
  writer.put(next_group_.value());
  writer.put(narrow<std::uint32_t>(topics_.size()));
  for (const auto& [name, topic] : topics_) {
    encode(writer, name);
    writer.put(topic.incarnation.value());
    writer.put(topic.created_view.value());
    encode(writer, topic.options);
    for (const GroupId group : topic.groups) writer.put(group.value());
  }
  writer.put(narrow<std::uint32_t>(paused_.size()));
  for (const std::string& connector : paused_) writer.put_sized(connector);
  if (version < 3) return out;
  connectors_.encode(writer);
  writer.put(std::uint32_t{0});  // no consumer groups
  if (version >= 5) stored_.encode(writer);
  if (version >= 6) writer.put(std::to_underlying(feature_level_));
  if (version >= 7) encode_added(writer);
  return out;
}

void Catalog::encode_added(ByteWriter& writer) const {
  for (const auto& [name, topic] : topics_) {
    writer.put(narrow<std::uint32_t>(topic.added.size()));
    for (const AddedPartitions& step : topic.added) {
      writer.put(step.first);
      writer.put(step.origin.incarnation.value());
      writer.put(step.origin.created_view.value());
    }
  }
}

Result<void> Catalog::decode_added(ByteReader& reader) {
  for (auto& [name, topic] : topics_) {
    const auto count = reader.get<std::uint32_t>();
    if (!count) return malformed_snapshot("the added partitions are truncated");
    AddedPartitions previous{0, {topic.incarnation, topic.created_view}};
    for (std::uint32_t i = 0; i < *count; ++i) {
      const auto first = reader.get<std::uint32_t>();
      const auto op = reader.get<std::uint64_t>();
      const auto view = reader.get<std::uint32_t>();
      if (!view || *first <= previous.first || *first >= topic.groups.size() || *op <= previous.origin.incarnation.value() ||
          *op > applied_.value()) {
        return malformed_snapshot("the added partitions are truncated, out of order or out of range");
      }
      previous = topic.added.emplace_back(AddedPartitions{*first, {Incarnation(*op), View(*view)}});
    }
  }
  return {};
}

Result<Catalog> Catalog::decode_snapshot(Bytes bytes) {
  ByteReader reader(bytes);
  const auto version = reader.get<std::uint16_t>();
  if (!version) return malformed_snapshot("empty");
  if (*version > kFormatVersion) {
    return fail(Errc::kTooNew,
                fmt::format("the catalog snapshot has format version {}, this release reads versions up to {}", *version, kFormatVersion));
  }
  if (*version == 0) return malformed_snapshot("format version 0 does not exist");
  const auto applied = reader.get<std::uint64_t>();
  const auto next_group = reader.get<std::uint64_t>();
  const auto topic_count = reader.get<std::uint32_t>();
  if (!topic_count || *topic_count > kGroupsMax) return malformed_snapshot("truncated, or more topics than are allowed");
  Catalog catalog;
  catalog.applied_ = Op(*applied);
  catalog.next_group_ = GroupId(*next_group);
  std::set<GroupId> seen;
  for (std::uint32_t i = 0; i < *topic_count; ++i) {
    SLUICE_TRY(Topic topic, decode_snapshot_topic(reader));
    if (topic.incarnation.value() > *applied) return malformed_snapshot("a topic is newer than the snapshot");
    for (const GroupId group : topic.groups) {
      if (group == kMetadataGroup || group >= catalog.next_group_ || !seen.insert(group).second)
        return malformed_snapshot("a group id occurs twice or out of range");
    }
    // One state has one snapshot.
    if (!catalog.topics_.empty() && catalog.topics_.rbegin()->first >= topic.name)
      return malformed_snapshot("the topics are not in ascending order");
    catalog.group_count_ += topic.groups.size();
    TopicName name = topic.name;
    catalog.topics_.emplace_hint(catalog.topics_.end(), std::move(name), std::move(topic));
  }
  const auto paused_count = reader.get<std::uint32_t>();
  if (!paused_count || *paused_count > kPausedMax || catalog.group_count_ > kGroupsMax)
    return malformed_snapshot("truncated, or more entries than are allowed");
  for (std::uint32_t i = 0; i < *paused_count; ++i) {
    const auto connector = reader.get_sized();
    if (!connector || !validate_connector_key(as_text(*connector))) return malformed_snapshot("a paused connector's key is damaged");
    if (!catalog.paused_.empty() && *catalog.paused_.rbegin() >= as_text(*connector))
      return malformed_snapshot("the paused connectors are not in ascending order");
    catalog.paused_.emplace_hint(catalog.paused_.end(), as_text(*connector));
  }
  if (*version >= 3) SLUICE_CHECK(catalog.decode_tenures(reader));
  if (*version >= 5) {
    auto stored = StoredDefinitions::decode(reader, catalog.applied_);
    if (!stored) return malformed_snapshot("the stored definitions are truncated, out of order or out of range");
    catalog.stored_ = *std::move(stored);
  }
  if (*version >= 6) {
    SLUICE_TRY(catalog.feature_level_, read_feature_level(reader.get<std::uint16_t>().value_or(0), "the catalog snapshot"));
  }
  if (*version >= 7) SLUICE_CHECK(catalog.decode_added(reader));
  for (const auto& [name, topic] : catalog.topics_) {
    if (required_version(name, topic.options) > std::max<std::uint16_t>(*version, 6))
      return malformed_snapshot("a topic needs a newer format version");
  }
  if (!reader.finished()) return malformed_snapshot("bytes left over at the end");
  return catalog;
}

// What came with version 3.
Result<void> Catalog::decode_tenures(ByteReader& reader) {
  auto connectors = Connectors::decode(reader, applied_);
  if (!connectors) return malformed_snapshot("the connectors are truncated, out of order or out of range");
  if (!skip_consumer_groups(reader)) return malformed_snapshot("the consumer groups are truncated");
  connectors_ = *std::move(connectors);
  return {};
}

}  // namespace sluice::metadata
