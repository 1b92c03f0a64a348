// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/command.hpp"

#include <limits>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "core/base/overload.hpp"
#include "core/metadata/errc.hpp"

namespace sluice::metadata {
namespace {

enum class CommandKind : std::uint16_t {
  kCreateTopic = 1,
  kDeleteTopic = 2,
  kSetPaused = 3,
  kDefineConnector = 4,
  kRemoveConnector = 5,
  kPlaceConnector = 6,
  kJoinGroup = 7,
  kLeaveGroup = 8,
  kSetRetention = 9,
  kStoreDefinition = 10,
  kRaiseFeatureLevel = 11,
  kAddPartitions = 12,
  kConfigureTopic = 13
};

CommandKind kind_of(const Command& command) {
  return std::visit(Overload{
                        [](const CreateTopic&) { return CommandKind::kCreateTopic; },
                        [](const DeleteTopic&) { return CommandKind::kDeleteTopic; },
                        [](const SetRetention&) { return CommandKind::kSetRetention; },
                        [](const SetPaused&) { return CommandKind::kSetPaused; },
                        [](const DefineConnector&) { return CommandKind::kDefineConnector; },
                        [](const StoreDefinition&) { return CommandKind::kStoreDefinition; },
                        [](const RemoveConnector&) { return CommandKind::kRemoveConnector; },
                        [](const PlaceConnector&) { return CommandKind::kPlaceConnector; },
                        [](const RetiredCommand& retired) { return retired.leaves ? CommandKind::kLeaveGroup : CommandKind::kJoinGroup; },
                        [](const AddPartitions&) { return CommandKind::kAddPartitions; },
                        [](const ConfigureTopic&) { return CommandKind::kConfigureTopic; },
                        [](const RaiseFeatureLevel&) { return CommandKind::kRaiseFeatureLevel; },
                    },
                    command);
}

// The oldest whose readers know such a command.
std::uint16_t version_for(CommandKind kind) {
  if (kind == CommandKind::kSetRetention) return 4;
  if (kind == CommandKind::kStoreDefinition) return 5;
  if (kind == CommandKind::kRaiseFeatureLevel) return 6;
  if (kind >= CommandKind::kAddPartitions) return 7;
  return kind <= CommandKind::kSetPaused ? 2 : 3;
}

constexpr auto kRetentionAgeMaxMs = static_cast<std::uint64_t>(kRetentionAgeMax.count());

std::unexpected<Error> malformed_command(std::string_view what) {
  return fail(Errc::kMalformed, fmt::format("catalog command: {}", what));
}

void put_optional_u64(ByteWriter& writer, const std::optional<std::uint64_t>& value) {
  writer.put(static_cast<std::uint8_t>(value ? 1 : 0));
  writer.put(value.value_or(0));
}

std::optional<std::optional<std::uint64_t>> get_optional_u64(ByteReader& reader) {
  const auto present = reader.get<std::uint8_t>();
  const auto value = reader.get<std::uint64_t>();
  if (!value || *present > 1 || (*present == 0 && *value != 0)) return std::nullopt;
  return *present == 1 ? value : std::nullopt;
}

void encode_retention(ByteWriter& fields, const RetentionOptions& retention) {
  put_optional_u64(fields, retention.bytes);
  fields.put(static_cast<std::uint8_t>(retention.wait_for_consumers));
  put_optional_u64(fields, retention.hard_bytes);
  const auto& age = retention.age;
  put_optional_u64(fields, age ? std::optional(static_cast<std::uint64_t>(age->count())) : std::nullopt);
}

Result<RetentionOptions> decode_retention(ByteReader& fields) {
  const auto bytes = get_optional_u64(fields);
  const auto wait_for_consumers = fields.get<std::uint8_t>();
  const auto hard_bytes = get_optional_u64(fields);
  if (!bytes || !wait_for_consumers || *wait_for_consumers > 1 || !hard_bytes)
    return malformed_command("retention options are truncated or hold a bad flag");
  RetentionOptions retention{.bytes = *bytes, .wait_for_consumers = *wait_for_consumers == 1, .hard_bytes = *hard_bytes};
  if (fields.finished()) return retention;

  const auto age_ms = get_optional_u64(fields);
  if (!age_ms || (*age_ms && **age_ms > kRetentionAgeMaxMs)) return malformed_command("the retention age is truncated or out of range");
  if (*age_ms) retention.age = std::chrono::milliseconds(**age_ms);
  return retention;
}

// Options added since version 4 follow the fixed fields as {tag u8, value u64}, by ascending tag. An option that is off is not written.
// From kCleanup on, an option that has its default is not written.
enum class OptionTag : std::uint8_t {
  kIndexSync = 1,
  kCompression = 2,
  kCleanup = 3,
  kTombstoneAge = 4,
  kTimestampType = 5,
  kPartitioner = 6,
  kBatchBytesMax = 7,
  kUsesRecordTime = 8,
  kKafkaConfigs = 9  // the value counts the names and values that follow
};

std::map<OptionTag, std::uint64_t> tagged_options(const TopicOptions& options) {
  std::map<OptionTag, std::uint64_t> out;
  if (options.index_sync) out[OptionTag::kIndexSync] = 1;
  if (options.compression != entry::Codec::kNone) out[OptionTag::kCompression] = std::to_underlying(options.compression);
  const TopicOptions defaults;
  if (options.cleanup != defaults.cleanup) out[OptionTag::kCleanup] = std::to_underlying(options.cleanup);
  if (options.tombstone_age != defaults.tombstone_age)
    out[OptionTag::kTombstoneAge] = static_cast<std::uint64_t>(options.tombstone_age.count());
  if (options.timestamp_type != defaults.timestamp_type) out[OptionTag::kTimestampType] = std::to_underlying(options.timestamp_type);
  if (options.partitioner != defaults.partitioner) out[OptionTag::kPartitioner] = std::to_underlying(options.partitioner);
  if (options.batch_bytes_max) out[OptionTag::kBatchBytesMax] = *options.batch_bytes_max;
  if (options.uses_record_time) out[OptionTag::kUsesRecordTime] = 1;
  if (!options.kafka_configs.empty()) out[OptionTag::kKafkaConfigs] = options.kafka_configs.size();
  return out;
}

// Returns false if the tag or the value is unknown.
bool set_tagged_option(OptionTag tag, std::uint64_t value, TopicOptions& options) {
  const auto set = [value]<typename T>(T& field, T first, T last) {
    if (value < static_cast<std::uint64_t>(first) || value > static_cast<std::uint64_t>(last)) return false;
    field = static_cast<T>(value);
    return true;
  };
  switch (tag) {
    case OptionTag::kIndexSync:
      return set(options.index_sync, true, true);
    case OptionTag::kCompression:
      return set(options.compression, entry::Codec::kLz4, entry::Codec::kZstd);
    case OptionTag::kCleanup:
      return set(options.cleanup, Cleanup::kCompact, Cleanup::kCompactAndDelete);
    case OptionTag::kTombstoneAge:
      options.tombstone_age = std::chrono::milliseconds(value);
      return std::cmp_less_equal(value, kTombstoneAgeMax.count());
    case OptionTag::kTimestampType:
      return set(options.timestamp_type, TimestampType::kLogAppendTime, TimestampType::kLogAppendTime);
    case OptionTag::kPartitioner:
      return set(options.partitioner, Partitioner::kMurmur2, Partitioner::kMurmur2);
    case OptionTag::kBatchBytesMax:
      return set(options.batch_bytes_max.emplace(), std::uint32_t{0}, std::numeric_limits<std::uint32_t>::max());
    case OptionTag::kUsesRecordTime:
      return set(options.uses_record_time, true, true);
    case OptionTag::kKafkaConfigs:
      return value != 0;
  }
  return false;
}

Result<void> decode_kafka_configs(ByteReader& fields, std::uint64_t count, KafkaConfigs& configs) {
  while (configs.size() < count) {
    const auto name = fields.get_sized();
    const auto value = fields.get_sized();
    if (!name || !value || (!configs.empty() && configs.rbegin()->first >= as_text(*name)))
      return malformed_command("a Kafka config is truncated or out of order");
    configs.emplace_hint(configs.end(), as_text(*name), as_text(*value));
  }
  return {};
}

bool has_kafka_fields(const TopicOptions& options) {
  return options.uses_record_time || !options.kafka_configs.empty();
}

std::uint16_t version_for(const Command& command) {
  if (const auto* create = std::get_if<CreateTopic>(&command)) return required_version(create->name, create->options);
  const auto* change = std::get_if<ConfigureTopic>(&command);
  if (change != nullptr && (has_kafka_fields(change->options) || (change->base && has_kafka_fields(*change->base)))) return 8;
  return version_for(kind_of(command));
}

Result<void> decode_tagged_options(ByteReader& fields, TopicOptions& options) {
  for (std::uint8_t previous = 0; !fields.finished();) {
    const auto tag = fields.get<std::uint8_t>();
    const auto value = fields.get<std::uint64_t>();
    if (!tag || !value || *tag <= previous) return malformed_command("a topic option is truncated or out of order");
    previous = *tag;
    if (!set_tagged_option(OptionTag{*tag}, *value, options))
      return malformed_command(fmt::format("unknown topic option {} = {}", *tag, *value));
    if (OptionTag{*tag} == OptionTag::kKafkaConfigs) SLUICE_CHECK(decode_kafka_configs(fields, *value, options.kafka_configs));
  }
  return {};
}

Result<Command> decode_topic_command(CommandKind kind, ByteReader& reader) {
  SLUICE_TRY(TopicName name, decode_topic_name(reader));
  if (kind == CommandKind::kDeleteTopic) return DeleteTopic{std::move(name)};
  if (kind == CommandKind::kSetRetention) {
    const auto block = reader.get_sized();
    ByteReader fields(block.value_or(Bytes()));
    SLUICE_TRY(const RetentionOptions retention, decode_retention(fields));
    if (!fields.finished()) return malformed_command("set_retention has trailing bytes");
    return SetRetention{std::move(name), retention};
  }
  if (kind == CommandKind::kConfigureTopic) {
    SLUICE_TRY(const TopicOptions changed, decode_topic_options(reader));
    if (reader.finished()) return ConfigureTopic{std::move(name), changed};
    SLUICE_TRY(const TopicOptions base, decode_topic_options(reader));
    return ConfigureTopic{std::move(name), changed, base};
  }
  const auto view = reader.get<std::uint32_t>();
  if (kind == CommandKind::kAddPartitions) {
    const auto total = reader.get<std::uint32_t>();
    if (!total) return malformed_command("add_partitions is truncated");
    return AddPartitions{std::move(name), *total, View(*view)};
  }
  SLUICE_TRY(TopicOptions options, decode_topic_options(reader));
  return CreateTopic{std::move(name), options, View(*view)};
}

Result<Command> decode_connector_command(CommandKind kind, ByteReader& reader) {
  const auto key = reader.get_sized();
  if (!key) return malformed_command("a connector's key runs past the end");
  std::string connector(as_text(*key));
  if (kind == CommandKind::kRemoveConnector) return RemoveConnector{std::move(connector)};
  if (kind == CommandKind::kSetPaused) {
    const auto paused = reader.get<std::uint8_t>();
    if (!paused || *paused > 1) return malformed_command("set_paused is truncated or holds a bad flag");
    return SetPaused{std::move(connector), *paused == 1};
  }
  if (kind == CommandKind::kPlaceConnector) {
    const auto node = reader.get_u128();
    if (!node) return malformed_command("place_connector is truncated");
    return PlaceConnector{std::move(connector), *node};
  }
  const auto replaces = reader.get<std::uint64_t>();
  const auto definition = reader.get_sized();
  if (!definition) return malformed_command("define_connector is truncated");
  if (kind == CommandKind::kStoreDefinition) return StoreDefinition{std::move(connector), Op(*replaces), std::string(as_text(*definition))};
  return DefineConnector{std::move(connector), Op(*replaces), {definition->begin(), definition->end()}};
}

// Stream, topic, group and member; to leave, also the op of the join.
Result<Command> decode_retired_command(CommandKind kind, ByteReader& reader) {
  RetiredCommand retired{.leaves = kind == CommandKind::kLeaveGroup, .fields = {}};
  ByteWriter fields(retired.fields);
  for (int i = 0; i < 4; ++i) {
    const auto name = reader.get_sized();
    if (!name) return malformed_command("a consumer group's name runs past the end");
    fields.put_sized(*name);
  }
  if (!retired.leaves) return retired;
  const auto joined = reader.get<std::uint64_t>();
  if (!joined) return malformed_command("leave_group is truncated");
  fields.put(*joined);
  return retired;
}

// Describes what the command needs FeatureLevel::kNegotiated for. Empty if it does not.
std::string extended_feature(const Command& command) {
  if (std::holds_alternative<AddPartitions>(command)) return "adding partitions";
  if (std::holds_alternative<ConfigureTopic>(command)) return "changing topic options other than retention";
  const auto* create = std::get_if<CreateTopic>(&command);
  if (create == nullptr) return {};
  if (is_extended(create->name) && validate(create->name)) return fmt::format("the topic name '{}'", to_string(create->name));
  const std::string_view option = first_extended_option(create->options);
  return option.empty() ? std::string() : fmt::format("the topic option {}", option);
}

Result<Command> decode_body(std::uint16_t kind, std::uint16_t version, ByteReader& reader) {
  switch (const auto known = static_cast<CommandKind>(kind)) {
    case CommandKind::kCreateTopic:
    case CommandKind::kDeleteTopic:
    case CommandKind::kSetRetention:
    case CommandKind::kAddPartitions:
    case CommandKind::kConfigureTopic:
      return decode_topic_command(known, reader);
    case CommandKind::kSetPaused:
    case CommandKind::kDefineConnector:
    case CommandKind::kStoreDefinition:
    case CommandKind::kRemoveConnector:
    case CommandKind::kPlaceConnector:
      return decode_connector_command(known, reader);
    case CommandKind::kJoinGroup:
    case CommandKind::kLeaveGroup:
      return decode_retired_command(known, reader);
    case CommandKind::kRaiseFeatureLevel: {
      SLUICE_TRY(const FeatureLevel level, read_feature_level(reader.get<std::uint16_t>().value_or(0), "a catalog command"));
      return RaiseFeatureLevel{level};
    }
  }
  return malformed_command(fmt::format("kind {} does not exist in version {}", kind, version));
}

}  // namespace

void encode(ByteWriter& writer, const TopicName& name) {
  writer.put_sized(name.stream);
  writer.put_sized(name.topic);
}

void encode(ByteWriter& writer, const TopicOptions& options) {
  ByteVector block;
  ByteWriter fields(block);
  fields.put(options.partitions);
  fields.put(static_cast<std::uint8_t>(options.enforce_fsync));
  fields.put(narrow<std::uint32_t>(options.flush_interval.count()));
  fields.put(options.segment_bytes);
  encode_retention(fields, options.retention);
  for (const auto& [tag, value] : tagged_options(options)) {
    fields.put(static_cast<std::uint8_t>(tag));
    fields.put(value);
  }
  for (const auto& [name, value] : options.kafka_configs) {
    fields.put_sized(name);
    fields.put_sized(value);
  }
  writer.put_sized(block);
}

std::uint16_t required_version(const TopicName& name, const TopicOptions& options) {
  if (has_kafka_fields(options)) return 8;
  if (is_extended(name) || !first_extended_option(options).empty()) return 7;
  return tagged_options(options).empty() ? 2 : 4;
}

Result<TopicName> decode_topic_name(ByteReader& reader) {
  const auto stream = reader.get_sized();
  const auto topic = reader.get_sized();
  if (!topic) return malformed_command("a topic name runs past the end");
  return TopicName{std::string(as_text(*stream)), std::string(as_text(*topic))};
}

Result<TopicOptions> decode_topic_options(ByteReader& reader) {
  const auto block = reader.get_sized();
  if (!block) return malformed_command("topic options run past the end");
  ByteReader fields(*block);
  TopicOptions options{.compression = entry::Codec::kNone};  // topics of older releases stay uncompressed
  const auto partitions = fields.get<std::uint32_t>();
  const auto enforce_fsync = fields.get<std::uint8_t>();
  const auto flush_interval_ms = fields.get<std::uint32_t>();
  const auto segment_bytes = fields.get<std::uint64_t>();
  if (!segment_bytes || *enforce_fsync > 1) return malformed_command("topic options are truncated or hold a bad flag");
  options.partitions = *partitions;
  options.enforce_fsync = *enforce_fsync == 1;
  options.flush_interval = std::chrono::milliseconds(*flush_interval_ms);
  options.segment_bytes = *segment_bytes;
  if (fields.finished()) return options;

  SLUICE_TRY(options.retention, decode_retention(fields));
  SLUICE_CHECK(decode_tagged_options(fields, options));
  return options;
}

Result<void> check_level(std::string_view feature, FeatureLevel needed, FeatureLevel level) {
  if (level >= needed) return {};
  return fail(Errc::kFeatureLevel, fmt::format("{} needs feature level {}, and the level is {}. Run `sluice cluster upgrade --yes` first",
                                               feature, needed, level));
}

Result<void> check_level(const Command& command, FeatureLevel level) {
  if (version_for(command) >= 8) return check_level("this topic config", FeatureLevel::kStatePatches, level);
  const std::string feature = extended_feature(command);
  return feature.empty() ? Result<void>() : check_level(feature, FeatureLevel::kNegotiated, level);
}

ByteVector encode(const Command& command) {
  ByteVector out;
  ByteWriter writer(out);
  writer.put(version_for(command));
  writer.put(static_cast<std::uint16_t>(kind_of(command)));
  std::visit(Overload{
                 [&](const CreateTopic& create) {
                   encode(writer, create.name);
                   writer.put(create.created_view.value());
                   encode(writer, create.options);
                 },
                 [&](const DeleteTopic& remove) { encode(writer, remove.name); },
                 [&](const SetRetention& set) {
                   encode(writer, set.name);
                   ByteVector block;
                   ByteWriter fields(block);
                   encode_retention(fields, set.retention);
                   writer.put_sized(block);
                 },
                 [&](const SetPaused& set) {
                   writer.put_sized(set.connector);
                   writer.put(static_cast<std::uint8_t>(set.paused));
                 },
                 [&](const DefineConnector& define) {
                   writer.put_sized(define.connector);
                   writer.put(define.replaces.value());
                   writer.put_sized(define.definition);
                 },
                 [&](const StoreDefinition& store) {
                   writer.put_sized(store.connector);
                   writer.put(store.replaces.value());
                   writer.put_sized(store.document);
                 },
                 [&](const RemoveConnector& remove) { writer.put_sized(remove.connector); },
                 [&](const PlaceConnector& place) {
                   writer.put_sized(place.connector);
                   writer.put(place.node);
                 },
                 [&](const RetiredCommand& retired) { out.insert(out.end(), retired.fields.begin(), retired.fields.end()); },
                 [&](const AddPartitions& add) {
                   encode(writer, add.name);
                   writer.put(add.created_view.value());
                   writer.put(add.total);
                 },
                 [&](const ConfigureTopic& configure) {
                   encode(writer, configure.name);
                   encode(writer, configure.options);
                   if (configure.base) encode(writer, *configure.base);
                 },
                 [&](const RaiseFeatureLevel& raise) { writer.put(std::to_underlying(raise.level)); },
             },
             command);
  return out;
}

Result<Command> decode_command(Bytes bytes) {
  ByteReader reader(bytes);
  const auto version = reader.get<std::uint16_t>();
  const auto kind = reader.get<std::uint16_t>();
  if (!kind) return malformed_command("shorter than its head");
  if (*version > kFormatVersion) {
    return fail(Errc::kTooNew,
                fmt::format("a catalog command has format version {}, this release reads versions up to {}", *version, kFormatVersion));
  }
  if (*version == 0) return malformed_command("format version 0 does not exist");
  SLUICE_TRY(Command command, decode_body(*kind, *version, reader));
  if (!reader.finished()) return malformed_command("bytes left over at the end");
  return command;
}

}  // namespace sluice::metadata
