// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/modules/mirror/watch/source_client.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {

// Checks the tables of one sink against each change source that feeds it. One thread at a time; the calls block.
class SinkWatch {
 public:
  struct Surroundings {
    const pipeline::Supervisor& supervisor;
    const store::Store& store;
    const SourceClient& sources;
    const pipeline::DesiredState& desired;
    std::vector<pipeline::KnownSink> sinks{};  // of all nodes
    bool has_peers = false;
    bool is_one_off = false;
  };

  explicit SinkWatch(config::ConnectorConfig config) : config_(std::move(config)) {}

  // `status` has only the partitions that are assigned on this node. A daemon skips the check while nothing suggests a change.
  void look(const Surroundings& around, const pipeline::ConnectorStatus& status);

  [[nodiscard]] const config::ConnectorConfig& config() const { return config_; }
  [[nodiscard]] bool is_mirror() const { return is_mirror_; }
  [[nodiscard]] bool is_pending() const;
  [[nodiscard]] std::vector<plugin::Condition> conditions() const;
  // The enabled sources of all nodes that write to one of the sink's streams.
  [[nodiscard]] std::optional<std::vector<config::ConnectorConfig>> find_sources(const Surroundings& around) const;

 private:
  class Probe;
  struct Feed {
    changes::TableCheck check;
    std::string since{};  // of the source's state
    bool is_pending = false;
    std::vector<plugin::Condition> conditions{};
  };

  void repeat_missing_events(const Surroundings& around, const std::vector<config::ConnectorConfig>& sources);
  [[nodiscard]] bool recognize_mirror(const Surroundings& around, const pipeline::ConnectorStatus& status);
  [[nodiscard]] bool load_memory(const Surroundings& around, const pipeline::ConnectorStatus& status);
  void store_memory(const Surroundings& around);
  // Returns whether the feed needs another look soon.
  [[nodiscard]] bool check(const Surroundings& around, const pipeline::ConnectorStatus& status, const config::ConnectorConfig& source);
  void show(const std::string& source, changes::TableFindings findings, const pipeline::ConnectorStatus& status, Feed& feed);

  const config::ConnectorConfig config_;
  bool is_mirror_ = false;
  std::optional<bool> keeps_list_;    // the sink lists every table that it has, also after a restart
  std::optional<TimestampUs> since_;  // of the sink's state at the last look
  std::size_t flagged_tables_ = 0;
  Clock::Monotonic due_{};
  changes::TableMemory memory_;
  std::optional<changes::TableMemory> stored_;
  std::map<std::string, Feed> feeds_;                                     // by source
  std::map<std::string, std::vector<plugin::Condition>> missing_events_;  // by source
};

}  // namespace sluice::app
