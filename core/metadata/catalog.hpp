// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/metadata/command.hpp"
#include "core/metadata/connectors.hpp"
#include "core/metadata/stored_definitions.hpp"
#include "core/metadata/topic.hpp"

namespace sluice::metadata {

inline constexpr std::size_t kGroupsMax = 65'536;  // partitions of all topics together
inline constexpr std::size_t kPausedMax = 4096;    // paused connectors

// What applying a command changed, for whoever keeps the partitions' logs in step with the catalog.
struct Change {
  std::optional<Topic> created;
  std::optional<Topic> deleted;
  std::optional<Topic> extended;  // with its added partitions
  bool options_changed = false;

  [[nodiscard]] bool affects_partitions() const { return created || deleted || extended || options_changed; }
};

// The state machine of the metadata group: topics with their incarnations and group ids, connectors with their definitions and places,
// and the set of paused connectors.
// Deterministic: the same commands at the same ops give the same state everywhere. A command that cannot be applied is an error and
// changes nothing but `applied()`. Owned by the shard of the metadata group; not thread-safe.
class Catalog {
 public:
  // What apply() would say now.
  [[nodiscard]] Result<void> check(const Command& command) const;
  // `op` is greater than applied(). It becomes the incarnation of a topic that is created, the epoch of a placement, the
  // revision of a definition.
  Result<Change> apply(Op op, const Command& command);

  [[nodiscard]] Op applied() const { return applied_; }
  [[nodiscard]] FeatureLevel feature_level() const { return feature_level_; }
  [[nodiscard]] const std::map<TopicName, Topic>& topics() const { return topics_; }
  [[nodiscard]] const Topic* find(const TopicName& name) const;
  [[nodiscard]] const std::set<std::string, std::less<>>& paused() const { return paused_; }

  [[nodiscard]] const Connectors::Map& connectors() const { return connectors_.all(); }
  [[nodiscard]] const StoredDefinitions::Map& stored_definitions() const { return stored_.all(); }

  // Of the snapshot: equal catalogs have equal ones, whatever built them.
  [[nodiscard]] std::uint64_t hash() const;
  [[nodiscard]] ByteVector encode_snapshot() const;
  [[nodiscard]] static Result<Catalog> decode_snapshot(Bytes bytes);

  friend bool operator==(const Catalog&, const Catalog&) = default;

 private:
  [[nodiscard]] Result<void> check_create(const CreateTopic& create) const;
  [[nodiscard]] Result<void> check_add(const AddPartitions& add) const;
  [[nodiscard]] Result<void> check_capacity(std::uint32_t more_partitions) const;
  [[nodiscard]] Result<void> check_topic(const TopicName& name) const;
  [[nodiscard]] Result<void> check_paused(const SetPaused& set) const;
  Topic apply_create(const CreateTopic& create);
  Topic apply_delete(const DeleteTopic& remove);
  Topic apply_add(const AddPartitions& add);
  void assign_groups(Topic& topic);
  void encode_added(ByteWriter& writer) const;
  Result<void> decode_added(ByteReader& reader);
  Result<void> decode_tenures(ByteReader& reader);

  Op applied_;
  FeatureLevel feature_level_ = FeatureLevel::kInitial;
  GroupId next_group_{1};  // group ids are never reused, not even after a delete
  std::size_t group_count_ = 0;
  std::map<TopicName, Topic> topics_;
  std::set<std::string, std::less<>> paused_;
  Connectors connectors_;
  StoredDefinitions stored_;
};

}  // namespace sluice::metadata
