// SPDX-License-Identifier: Apache-2.0
// The commands of the metadata group: bodies of its log's entries. Byte layout: docs/internals/catalog-format.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "core/metadata/feature_level.hpp"
#include "core/metadata/topic.hpp"

namespace sluice::metadata {

// Version of commands and snapshots. A reader takes every version up to this one and refuses a newer one with both numbers.
// Version 3 is written for connectors and consumer groups alone, version 4 for topics with tagged options,
// version 5 for stored definitions, version 6 for a feature level, version 7 for the topic features of level 2, and version 8
// for Kafka's topic configs.
inline constexpr std::uint16_t kFormatVersion = 8;

struct CreateTopic {
  TopicName name;
  TopicOptions options;
  View created_view;
  friend bool operator==(const CreateTopic&, const CreateTopic&) = default;
};
struct DeleteTopic {
  TopicName name;
  friend bool operator==(const DeleteTopic&, const DeleteTopic&) = default;
};
struct SetRetention {
  TopicName name;
  RetentionOptions retention;
  friend bool operator==(const SetRetention&, const SetRetention&) = default;
};
struct AddPartitions {
  TopicName name;
  std::uint32_t total = 0;  // more than the topic has
  View created_view;
  friend bool operator==(const AddPartitions&, const AddPartitions&) = default;
};
// Replaces the topic's options. See check_changeable().
struct ConfigureTopic {
  TopicName name;
  TopicOptions options;
  std::optional<TopicOptions> base{};  // if set, only the options that differ from it are replaced
  friend bool operator==(const ConfigureTopic&, const ConfigureTopic&) = default;
};
struct SetPaused {
  std::string connector;
  bool paused = false;
  friend bool operator==(const SetPaused&, const SetPaused&) = default;
};
// What the connector consists of from now on. Where it runs does not change.
struct DefineConnector {
  std::string connector;
  Op replaces;  // the revision that this was made from; 0: there is none
  ByteVector definition;
  friend bool operator==(const DefineConnector&, const DefineConnector&) = default;
};
struct RemoveConnector {
  std::string connector;
  friend bool operator==(const RemoveConnector&, const RemoveConnector&) = default;
};
// Replaces the stored definition of a connector that has no file.
struct StoreDefinition {
  std::string connector;
  Op replaces;           // the current revision; 0 if there is none
  std::string document;  // opaque; empty deletes the definition
  friend bool operator==(const StoreDefinition&, const StoreDefinition&) = default;
};
// Lets the connector run on that node and no other, in an epoch of its own.
struct PlaceConnector {
  std::string connector;
  U128 node;  // its own number, not its place in the cluster
  friend bool operator==(const PlaceConnector&, const PlaceConnector&) = default;
};
// join_group or leave_group in a log of release 0.1. It has no effect.
struct RetiredCommand {
  bool leaves = false;
  ByteVector fields;
  friend bool operator==(const RetiredCommand&, const RetiredCommand&) = default;
};
// Allows the operations and formats of `level`. A level at or below the current one changes nothing.
struct RaiseFeatureLevel {
  FeatureLevel level = kNewestFeatureLevel;
  friend bool operator==(const RaiseFeatureLevel&, const RaiseFeatureLevel&) = default;
};
using Command = std::variant<CreateTopic, DeleteTopic, SetPaused, DefineConnector, RemoveConnector, PlaceConnector, RetiredCommand,
                             SetRetention, StoreDefinition, RaiseFeatureLevel, AddPartitions, ConfigureTopic>;

// Fails with metadata.feature_level, and names the feature, unless `level` allows the command.
[[nodiscard]] Result<void> check_level(const Command& command, FeatureLevel level);
[[nodiscard]] Result<void> check_level(std::string_view feature, FeatureLevel needed, FeatureLevel level);

[[nodiscard]] ByteVector encode(const Command& command);
// Checks shape and version, not meaning: apply does that.
[[nodiscard]] Result<Command> decode_command(Bytes bytes);

// The parts that commands and snapshots share. Options are a sized block: a shorter one, from an older version, leaves the fields that it
// does not have at their defaults; bytes left over are malformed.
void encode(ByteWriter& writer, const TopicName& name);
void encode(ByteWriter& writer, const TopicOptions& options);
// The oldest format version that can hold this topic.
[[nodiscard]] std::uint16_t required_version(const TopicName& name, const TopicOptions& options);
[[nodiscard]] Result<TopicName> decode_topic_name(ByteReader& reader);
[[nodiscard]] Result<TopicOptions> decode_topic_options(ByteReader& reader);

}  // namespace sluice::metadata
