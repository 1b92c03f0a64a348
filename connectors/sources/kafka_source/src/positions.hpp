// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "fingerprint.hpp"

namespace sluice::kafka {

// Kafka no longer has the records that follow a position, so the partition is not read.
struct Hold {
  std::int64_t found_us = 0;  // as the host dated the condition; 0 until it is raised
  std::int64_t offset = 0;
  std::int64_t deleted = 0;  // offsets from `offset` to the start of the log; 0 if the log was replaced
};

// Progress in one Kafka partition. Each offset is that of the next record.
struct Position {
  std::string topic{};
  std::string sluice_topic{};
  std::int32_t partition = 0;
  std::int64_t fetched = kNoOffset;  // taken from librdkafka
  std::int64_t emitted = kNoOffset;  // given to the daemon
  std::int64_t acked = kNoOffset;    // stored in Sluice's log

  Fingerprint fingerprint{};  // of the log that these offsets belong to
  Fingerprint candidate{};    // of records read since the last verification began; it takes over once the next one passes
  std::int64_t topic_id = 0;  // see find_topic_ids; 0 if unknown
  bool id_confirmed = false;  // the latest refresh found the stored ID
  bool is_restored = false;   // the offsets are from an earlier run, and no verification has ended since
  std::optional<Hold> hold{};
  std::int64_t stale_commit = kNoOffset;  // after a skipped gap, the group's offsets up to this one are ignored
  bool unreadable = false;                // the status has a kafka.unreadable condition

  void start_at(std::int64_t offset) { fetched = emitted = acked = offset; }
  // Call it for each record, in order.
  void sample(const rd_kafka_message_t& record);
  [[nodiscard]] std::string subject() const { return topic + "/" + std::to_string(partition); }
  [[nodiscard]] std::string description() const { return "Kafka topic " + topic + " partition " + std::to_string(partition); }
};

// The unacknowledged warnings in a state of version 0.2, from its members "losses" and "unverified".
struct OldWarnings {
  struct Loss {
    const Position* position = nullptr;
    std::int64_t found_us = 0;
    std::int64_t deleted = 0;
    std::int64_t replacements = 0;
  };

  std::vector<Loss> losses{};
  std::vector<std::pair<const Position*, std::int64_t>> unverified{};  // with the time
};

// The source's state: {"cluster_id":"…","offsets":{"TOPIC":{"PARTITION":OFFSET}}}. The optional members "topic_ids", "fingerprints",
// "holds" and "stale_commits" have the shape of "offsets", with arrays of numbers as values. "copies":true marks a source
// that has described its topics to the daemon from its first run on.
class Positions {
 public:
  // Creates the position on first use. The reference stays valid.
  Position& at(std::string_view topic, std::int32_t partition);
  void for_each(const std::function<void(Position&)>& visit);
  // Remembers the Kafka cluster. Throws FatalError if the offsets belong to another one.
  void bind_cluster(const std::string& cluster_id);
  void rewind_to_acked();
  void set_copies_topics() { copies_topics_ = true; }
  [[nodiscard]] bool copies_topics() const { return copies_topics_; }

  // Requests that the state is stored even if no record follows.
  void mark_changed() { changed_ = true; }
  [[nodiscard]] bool is_changed() const { return changed_; }
  // Encodes the emitted offsets, and resets is_changed().
  [[nodiscard]] std::string encode();
  // Throws FatalError if the state is corrupt.
  OldWarnings load(std::string_view state);

 private:
  // Returns a JSON object by topic and partition. `value` appends a position's JSON, or nothing.
  [[nodiscard]] std::string encode_member(void (*value)(const Position&, std::string&)) const;

  std::string cluster_id_;
  std::map<std::string, std::map<std::int32_t, Position>, std::less<>> topics_;
  bool changed_ = false;
  bool copies_topics_ = false;
};

}  // namespace sluice::kafka
