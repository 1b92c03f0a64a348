// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <deque>
#include <exception>
#include <map>
#include <set>
#include <string>

#include <sluice/source.hpp>

#include "connectors/lib/kafka/client.hpp"
#include "message.hpp"
#include "positions.hpp"
#include "source_settings.hpp"

namespace sluice::kafka {

// Reads the selected partitions from their `fetched` offsets: all of them, or those that the consumer group assigns. Destroy it after an
// exception; a new consumer continues where this one stopped. [worker]
class Consumer {
 public:
  // Connects and verifies the cluster id. Reading starts with the first fetch.
  Consumer(const SourceSettings& settings, Positions& positions, const Context& context);
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;
  // Commits and leaves the group, if the coordinator responds in time.
  ~Consumer();

  // Moves each partition to the group's committed offset, or else to its end. Call it before the first fetch.
  void skip_to_latest();
  // Appends up to one batch. Messages appended before an exception are valid.
  void fetch(const PollRequest& request, std::deque<Message>& out);

 private:
  using Clock = std::chrono::steady_clock;
  using PartitionList = rd_kafka_topic_partition_list_t;

  [[nodiscard]] bool in_group() const { return !settings_.group_id.empty(); }
  // Lists the selected partitions (without a group, only the new ones) and sets conditions for missing topics.
  Handle<PartitionList> discover();
  void refresh();
  void subscribe(const PartitionList& partitions);
  // Replaces each offset in the list, which is the group's or invalid, with the offset to start at.
  void take_ownership(PartitionList& partitions);
  void load_committed(PartitionList& partitions);
  void rebalance(rd_kafka_resp_err_t event, PartitionList& partitions) noexcept;
  void apply_assignment(bool assign, const PartitionList& partitions);
  void commit();
  void handle_error(const rd_kafka_message_t& message);
  void wake_fetchers();

  const SourceSettings& settings_;
  Positions& positions_;
  const Context& context_;
  TopicFilter selects_;
  std::map<const Position*, std::int64_t> owned_;  // to the group's offset at assignment, which commits must not undercut
  std::set<std::string> subscription_;
  std::exception_ptr rebalance_error_;
  Block block_;
  bool closing_ = false;
  Clock::time_point next_refresh_;
  Clock::time_point next_commit_;
  Client client_;
};

}  // namespace sluice::kafka
