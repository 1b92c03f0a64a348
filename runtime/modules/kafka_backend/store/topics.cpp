// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/topics.hpp"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "core/base/parse_number.hpp"
#include "core/base/random.hpp"
#include "core/metadata/errc.hpp"
#include "core/metadata/kafka_configs.hpp"
#include "runtime/store/kafka/names.hpp"

namespace sluice::store::kafka {

namespace {

constexpr unsigned kPartitionBits = 20;
constexpr std::uint64_t kFirstIncarnation = 1ULL << 32;  // above those of migrated topics: sinks expect incarnations to grow
constexpr std::chrono::seconds kSettingsLifetime{60};
constexpr std::chrono::seconds kPartitionCountsLifetime{5};

std::string registration_prefix(const std::string& topic) {
  return "topic/" + topic + "/";
}

std::string new_registration(const std::string& topic) {
  return registration_prefix(topic) + to_hex(system_random().next_u128());
}

// The number of partitions that the topic had when the row was written; 0 if the row does not say.
std::uint64_t partitions_in(const Numbers& identity) {
  if (identity.size() == 2) return identity[1];
  return identity.size() > 3 ? identity[identity.size() - 3] + 1 : 0;  // a migrated topic has a range for each partition
}

// The lowest number of partitions that `known` or a registration of the topic gives; 0 if there is none.
std::uint64_t original_partitions(const Table& meta, const std::string& topic, std::uint64_t known = 0) {
  for (const auto& [key, row] : meta.with_prefix(registration_prefix(topic))) {
    const std::uint64_t count = partitions_in(decode_numbers(row.value, 1).value_or(Numbers()));
    if (count != 0 && (known == 0 || count < known)) known = count;
  }
  return known;
}

Result<Properties> retention_settings(const client::RetentionOptions& retention) {
  if (retention.wait_for_consumers && (retention.bytes || retention.age)) {
    return fail(Errc::kSetup, "Kafka's retention does not wait for sinks: set wait_for_consumers to false, or use only hard_bytes");
  }
  const auto bytes = retention.bytes ? retention.bytes : retention.hard_bytes;
  return Properties{{"retention.bytes", bytes ? std::to_string(*bytes) : "-1"},
                    {"retention.ms", retention.age ? std::to_string(retention.age->count()) : "-1"}};
}

// Has every setting that can change, except those of retention.
Properties policy_settings(const client::TopicOptions& options) {
  return {{"cleanup.policy", std::string(metadata::to_string(options.cleanup))},
          {"delete.retention.ms", std::to_string(options.tombstone_age.count())},
          {"message.timestamp.type", options.timestamp_type == client::TimestampType::kCreateTime ? "CreateTime" : "LogAppendTime"},
          {"max.message.bytes", std::to_string(options.batch_bytes_max.value_or(kMessageBytesMax))},
          {"compression.type", options.compression == client::Codec::kNone ? "producer" : std::string(to_string(options.compression))}};
}

// Returns the entries of `wanted` that `current` does not have.
Properties changed_settings(Properties wanted, const Properties& current) {
  std::erase_if(wanted, [&](const auto& setting) { return current.at(setting.first) == setting.second; });
  return wanted;
}

client::TopicOptions options_from(Properties settings, std::size_t partitions) {
  client::TopicOptions options{.partitions = narrow<std::uint32_t>(partitions), .enforce_fsync = false};
  options.segment_bytes = parse_number<std::uint64_t>(settings["segment.bytes"]).value_or(options.segment_bytes);
  options.retention.bytes = parse_number<std::uint64_t>(settings["retention.bytes"]);
  if (const auto age = parse_number<std::uint64_t>(settings["retention.ms"])) options.retention.age = std::chrono::milliseconds(*age);
  options.compression = client::parse_compression(settings["compression.type"]).value_or(client::Codec::kNone);
  options.cleanup = metadata::parse_cleanup(settings["cleanup.policy"]).value_or(options.cleanup);
  if (const auto age = parse_number<std::int64_t>(settings["delete.retention.ms"])) options.tombstone_age = std::chrono::milliseconds(*age);
  if (settings["message.timestamp.type"] == "LogAppendTime") options.timestamp_type = client::TimestampType::kLogAppendTime;
  if (const auto bytes = parse_number<std::uint32_t>(settings["max.message.bytes"]); bytes && std::cmp_not_equal(*bytes, kMessageBytesMax))
    options.batch_bytes_max = bytes;
  return options;
}

}  // namespace

Offset Route::from_kafka(std::int64_t offset) const {
  Offset mapped = base + static_cast<std::uint64_t>(std::max<std::int64_t>(offset, 0));
  for (const auto& gap : gaps) {
    if (mapped >= gap.from) mapped = mapped + (gap.to - gap.from);
  }
  return mapped;
}

std::int64_t Route::to_kafka(Offset offset) const {
  std::uint64_t mapped = offset - base;
  for (const auto& gap : gaps) mapped -= std::clamp(offset, gap.from, gap.to) - gap.from;
  return static_cast<std::int64_t>(mapped);
}

Result<std::string> Topics::kafka_name(const client::TopicName& name) const {
  return to_kafka_name(name, internal_.config().topic_prefix);
}

Result<client::TopicInfo> Topics::create_topic(const client::TopicName& name, const client::TopicOptions& options) {
  SLUICE_TRY(const std::string topic, kafka_name(name));
  SLUICE_CHECK(metadata::validate(options));
  SLUICE_TRY(Properties settings, retention_settings(options.retention));
  settings.merge(changed_settings(policy_settings(options), policy_settings({.compression = client::Codec::kNone})));
  settings.insert({{"cleanup.policy", "delete"},
                   {"max.message.bytes", std::to_string(kMessageBytesMax)},
                   {"segment.bytes", std::to_string(std::max<std::uint64_t>(options.segment_bytes, kMessageBytesMax))}});
  for (const auto& setting : options.kafka_configs) {
    const metadata::KafkaConfig* known = metadata::find_kafka_config(setting.first);
    if (known != nullptr && !known->is_removed()) settings.insert(setting);
  }
  SLUICE_CHECK(internal_.meta().sync());
  const Properties stale = tombstones(topic);  // left over if another tool deleted the topic
  SLUICE_CHECK(internal_.admin().create(topic, narrow<int>(options.partitions), settings));
  SLUICE_CHECK(internal_.meta().put(stale));
  cache_settings(topic, std::move(settings));
  TopicLayout layout{.name = topic};
  layout.has_leader.resize(options.partitions);
  SLUICE_CHECK(register_missing({&layout, 1}));
  if (options.partitioner != client::Partitioner::kXxh3) SLUICE_CHECK(store_extras(topic, {.partitioner = options.partitioner}));
  return describe_topic(name);
}

Result<client::TopicInfo> Topics::add_partitions(const client::TopicName& name, std::uint32_t total) {
  SLUICE_TRY(const std::string topic, kafka_name(name));
  SLUICE_CHECK(internal_.meta().sync());
  SLUICE_TRY(const client::TopicInfo before, describe_topic(name));
  if (total <= before.options.partitions) {
    return fail(metadata::Errc::kInvalidOption, fmt::format("topic '{}' already has {} partition(s); the new total must be higher, not {}",
                                                            client::to_string(name), before.options.partitions, total));
  }
  // Stored first, so that no sink applies its `start_from` to a new partition.
  if (Extras extras = extras_of(topic); extras.first_added == 0) {
    extras.first_added = before.options.partitions;
    SLUICE_CHECK(store_extras(topic, extras));
  }
  SLUICE_CHECK(internal_.admin().add_partitions(topic, total));
  return describe_topic(name);
}

Result<client::TopicInfo> Topics::configure_topic(const client::TopicName& name, const client::TopicOptions& options,
                                                  const client::TopicOptions& base) {
  SLUICE_TRY(const std::string topic, kafka_name(name));
  SLUICE_CHECK(internal_.meta().sync());
  SLUICE_CHECK(metadata::check_changeable(base, options));
  if (options.flush_interval != base.flush_interval) return fail(Errc::kSetup, "a Kafka topic has no flush_interval");
  SLUICE_TRY(const Properties retention, retention_settings(options.retention));
  SLUICE_TRY(const Properties former_retention, retention_settings(base.retention));
  Properties changes = changed_settings(policy_settings(options), policy_settings(base));
  changes.merge(changed_settings(retention, former_retention));
  if (options.segment_bytes != base.segment_bytes)
    changes["segment.bytes"] = std::to_string(std::max<std::uint64_t>(options.segment_bytes, kMessageBytesMax));
  changes.insert(options.kafka_configs.begin(), options.kafka_configs.end());
  if (!changes.empty()) SLUICE_CHECK(internal_.admin().change_settings(topic, changes));
  changes.merge(settings_of(topic));
  cache_settings(topic, std::move(changes));
  if (options.partitioner != base.partitioner) SLUICE_CHECK(store_extras(topic, {options.partitioner, extras_of(topic).first_added}));
  return describe_topic(name);
}

std::optional<client::KeyLayout> Topics::key_layout(PartitionRef partition) {
  const auto found = route(partition);
  if (!found) return std::nullopt;
  const client::Partitioner partitioner = extras_of(found->partition.topic).partitioner;
  std::unique_lock lock(mutex_);
  if (Steady::now() >= counts_expire_) {
    counts_expire_ = Steady::now() + kPartitionCountsLifetime;
    lock.unlock();
    const auto layouts = internal_.admin().list().value_or(std::vector<TopicLayout>());
    lock.lock();
    partition_counts_.clear();
    for (const TopicLayout& layout : layouts) partition_counts_[layout.name] = narrow<std::uint32_t>(layout.has_leader.size());
  }
  const auto count = partition_counts_.find(found->partition.topic);
  return count == partition_counts_.end() ? std::nullopt : std::optional(client::KeyLayout{count->second, partitioner});
}

std::string Topics::extras_key(const std::string& topic) {
  return fmt::format("extras/{}", internal_.meta().oldest(registration_prefix(topic)).revision);
}

Topics::Extras Topics::extras_of(const std::string& topic) {
  const auto numbers = decode_numbers(internal_.meta().get(extras_key(topic)).value, 2);
  if (!numbers) return {};
  return {(*numbers)[0] == 1 ? client::Partitioner::kMurmur2 : client::Partitioner::kXxh3, static_cast<std::uint32_t>((*numbers)[1])};
}

Result<void> Topics::store_extras(const std::string& topic, Extras extras) {
  const TopicLayout layout{.name = topic};
  SLUICE_CHECK(register_missing({&layout, 1}));
  return internal_.meta().put({{extras_key(topic), encode_numbers({std::to_underlying(extras.partitioner), extras.first_added})}});
}

Result<void> Topics::delete_topic(const client::TopicName& name) {
  SLUICE_TRY(const std::string topic, kafka_name(name));
  SLUICE_CHECK(internal_.meta().sync());
  const Properties registrations = tombstones(topic);
  SLUICE_CHECK(internal_.admin().remove(topic));
  return internal_.meta().put(registrations);
}

Result<client::TopicInfo> Topics::purge_topic(const client::TopicName& name) {
  SLUICE_TRY(const std::string topic, kafka_name(name));
  SLUICE_TRY(const TopicLayout layout, internal_.admin().describe(topic));
  SLUICE_CHECK(internal_.admin().delete_records(layout));
  return describe_topic(name);
}

Result<client::TopicInfo> Topics::describe_topic(const client::TopicName& name) {
  SLUICE_TRY(const std::string topic, kafka_name(name));
  SLUICE_TRY(const TopicLayout layout, internal_.admin().describe(topic));
  SLUICE_TRY(auto found, inspect({&layout, 1}));
  found.front().name = name;
  return std::move(found.front());
}

Result<std::vector<client::TopicInfo>> Topics::list_topics() {
  SLUICE_TRY(auto layouts, internal_.admin().list());
  const std::string& prefix = internal_.config().topic_prefix;
  std::erase_if(layouts, [&](const TopicLayout& layout) { return !from_kafka_name(layout.name, prefix); });
  SLUICE_TRY(auto found, inspect(layouts));
  for (std::size_t i = 0; i < found.size(); ++i) found[i].name = *from_kafka_name(layouts[i].name, prefix);
  std::ranges::sort(found, {}, &client::TopicInfo::name);
  return found;
}

Result<client::TopicInfo> Topics::set_retention(const client::TopicName& name, const client::RetentionOptions& retention) {
  SLUICE_TRY(const std::string topic, kafka_name(name));
  SLUICE_CHECK(metadata::validate(client::TopicOptions{.retention = retention}));
  SLUICE_TRY(Properties settings, retention_settings(retention));
  SLUICE_CHECK(internal_.admin().change_settings(topic, settings));
  settings.merge(settings_of(topic));
  cache_settings(topic, std::move(settings));
  return describe_topic(name);
}

bool Topics::is_compacted(const client::TopicName& name) {
  const auto topic = kafka_name(name);
  return topic && settings_of(*topic)["cleanup.policy"].contains("compact");
}

Result<client::TopicInfo> Topics::adopt(const client::TopicInfo& original) {
  SLUICE_TRY(const std::string topic, kafka_name(original.name));
  auto found = describe_topic(original.name);
  if (!found && found.error().is(client::Errc::kTopicNotFound)) found = create_topic(original.name, original.options);
  if (!found) return found;
  const auto unused = [](const client::PartitionInfo& partition) { return !partition.refused && partition.next_offset == Offset(0); };
  if (found->partitions.size() != original.partitions.size() ||
      (found->incarnation != original.incarnation && !std::ranges::all_of(found->partitions, unused))) {
    return fail(Errc::kSetup,
                fmt::format("Kafka topic {} already has records or another partition count; set `backend.topic_prefix`", topic));
  }
  Numbers identity{original.incarnation.value()};
  for (const client::PartitionInfo& partition : original.partitions) {
    const Offset first = partition.first_offset;
    identity.insert(identity.end(), {partition.index.value(), 0, first.value()});
    for (const auto& gap : partition.gaps) {
      if (gap.to > first) identity.insert(identity.end(), {partition.index.value(), std::max(gap.from, first).value(), gap.to.value()});
    }
  }
  const Properties outdated = tombstones(topic);
  SLUICE_CHECK(internal_.meta().put({{new_registration(topic), encode_numbers(identity)}}));
  SLUICE_CHECK(internal_.meta().put(outdated));
  if (original.options.partitioner != client::Partitioner::kXxh3)
    SLUICE_CHECK(store_extras(topic, {.partitioner = original.options.partitioner}));
  return describe_topic(original.name);
}

Result<Route> Topics::route(const TopicPartition& partition) {
  const Table::Row row = internal_.meta().oldest(registration_prefix(partition.topic));
  if (row.revision == 0) return fail(client::Errc::kPartitionNotFound, fmt::format("Kafka topic {} was deleted", partition.topic));
  SLUICE_TRY(const Numbers identity, decode_numbers(row.value, 1));
  const auto index = static_cast<std::uint64_t>(partition.index);
  Route found{{GroupId(row.revision << kPartitionBits | index)}, partition};
  for (std::size_t i = 1; i + 2 < identity.size(); i += 3) {
    if (identity[i] == index && identity[i + 1] <= identity[i + 2])
      found.gaps.push_back({Offset(identity[i + 1]), Offset(identity[i + 2])});
  }
  if (!found.gaps.empty()) {
    found.base = found.gaps.front().to;
    found.gaps.erase(found.gaps.begin());
  }
  // The broker stores a batch as it is if the producer used the topic's codec.
  const std::lock_guard lock(mutex_);
  const std::string& codec = settings_[partition.topic].values["compression.type"];
  if (codec != "producer" && codec != "uncompressed") found.compression = codec;
  return found;
}

Result<Route> Topics::route(PartitionRef ref) {
  const std::uint64_t revision = ref.group.value() >> kPartitionBits;
  std::unique_lock lock(mutex_);
  if (!names_.contains(revision)) {
    for (const auto& [key, row] : internal_.meta().with_prefix("topic/")) names_[row.revision] = key.substr(0, key.find('/'));
  }
  const TopicPartition partition{names_[revision], narrow<std::int32_t>(ref.group.value() - (revision << kPartitionBits))};
  lock.unlock();
  auto found = route(partition);
  if (found && found->ref != ref)
    return fail(client::Errc::kPartitionNotFound, fmt::format("Kafka topic {} was recreated", partition.topic));
  return found;
}

Properties Topics::tombstones(const std::string& topic) {
  Properties rows;
  for (const auto& [key, row] : internal_.meta().with_prefix(registration_prefix(topic))) rows[registration_prefix(topic) + key] = "";
  if (const std::string key = extras_key(topic); internal_.meta().get(key).revision != 0) rows[key] = "";
  return rows;
}

Result<void> Topics::register_missing(std::span<const TopicLayout> layouts) {
  Properties rows;
  for (const TopicLayout& layout : layouts) {
    // A registration by version 0.1 has no partition count, so it gets a second row.
    const bool lacks_count = !layout.has_leader.empty() && original_partitions(internal_.meta(), layout.name) == 0;
    if (lacks_count || internal_.meta().oldest(registration_prefix(layout.name)).revision == 0)
      rows[new_registration(layout.name)] = encode_numbers({0, layout.has_leader.size()});
  }
  return internal_.meta().put(rows);
}

Result<std::vector<client::TopicInfo>> Topics::inspect(std::span<const TopicLayout> layouts) {
  SLUICE_CHECK(register_missing(layouts));
  std::vector<TopicPartition> online;
  for (const TopicLayout& layout : layouts) {
    for (std::size_t i = 0; i < layout.has_leader.size(); ++i) {
      if (layout.has_leader[i]) online.push_back({layout.name, narrow<std::int32_t>(i)});
    }
  }
  SLUICE_TRY(const auto firsts, internal_.admin().offsets(online, RD_KAFKA_OFFSET_BEGINNING));
  SLUICE_TRY(const auto ends, internal_.admin().offsets(online, RD_KAFKA_OFFSET_END));
  std::vector<client::TopicInfo> topics;
  std::size_t next = 0;
  for (const TopicLayout& layout : layouts) {
    const Table::Row row = internal_.meta().oldest(registration_prefix(layout.name));
    SLUICE_TRY(const Numbers identity, decode_numbers(row.value, 1));
    client::TopicInfo& topic = topics.emplace_back();
    topic.incarnation = Incarnation(identity[0] != 0 ? identity[0] : kFirstIncarnation + row.revision);
    topic.options = options_from(settings_of(layout.name), layout.has_leader.size());
    const Extras extras = extras_of(layout.name);
    topic.options.partitioner = extras.partitioner;
    // Kafka's own tools add partitions without telling Sluice.
    const std::uint64_t first_added = original_partitions(internal_.meta(), layout.name, extras.first_added);
    for (std::uint32_t i = 0; i < topic.options.partitions; ++i) {
      SLUICE_TRY(const Route to, route(TopicPartition{layout.name, narrow<std::int32_t>(i)}));
      auto& partition = topic.partitions.emplace_back(client::PartitionInfo{PartitionIndex(i), to.ref});
      partition.is_added = first_added != 0 && i >= first_added;
      if (layout.has_leader[i]) {
        partition.gaps = to.gaps;
        partition.first_offset = to.from_kafka(firsts[next]);
        partition.next_offset = to.from_kafka(ends[next++]);
      } else {
        partition.refused = Error(Errc::kUnavailable, fmt::format("partition {} of Kafka topic {} has no leader", i, layout.name));
      }
    }
  }
  return topics;
}

Properties Topics::settings_of(const std::string& topic) {
  {
    const std::lock_guard lock(mutex_);
    if (const CachedSettings& cached = settings_[topic]; Steady::now() < cached.expires) return cached.values;
  }
  // A user may be allowed to read a topic but not its settings.
  Properties values = internal_.admin().settings(topic).value_or(TopicSettings{}).effective;
  cache_settings(topic, values);
  return values;
}

void Topics::cache_settings(const std::string& topic, Properties values) {
  const std::lock_guard lock(mutex_);
  settings_[topic] = {std::move(values), Steady::now() + kSettingsLifetime};
}

}  // namespace sluice::store::kafka
