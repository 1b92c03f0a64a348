// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace sluice::kafka {

inline constexpr std::int64_t kNoOffset = -1;

// Progress in one Kafka partition. Each offset is that of the next record.
struct Position {
  std::string topic{};
  std::string sluice_topic{};
  std::int32_t partition = 0;
  std::int64_t fetched = kNoOffset;  // taken from librdkafka
  std::int64_t emitted = kNoOffset;  // given to the daemon
  std::int64_t acked = kNoOffset;    // stored in Sluice's log

  void start_at(std::int64_t offset) { fetched = emitted = acked = offset; }
};

// The source's state: {"cluster_id":"…","offsets":{"TOPIC":{"PARTITION":OFFSET}}}.
class Positions {
 public:
  // Creates the position on first use. The reference stays valid.
  Position& at(std::string_view topic, std::int32_t partition);
  // Remembers the Kafka cluster. Throws FatalError if the offsets belong to another one.
  void bind_cluster(const std::string& cluster_id);
  void rewind_to_acked();

  // Encodes the emitted offsets.
  [[nodiscard]] std::string encode() const;
  // Throws FatalError if the state is corrupt.
  void load(std::string_view state);

 private:
  std::string cluster_id_;
  std::map<std::string, std::map<std::int32_t, Position>, std::less<>> topics_;
};

}  // namespace sluice::kafka
