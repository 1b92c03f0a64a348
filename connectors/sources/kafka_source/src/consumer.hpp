// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <deque>
#include <exception>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/connector/topic_copy.hpp>
#include <sluice/source.hpp>

#include "connectors/lib/kafka/client.hpp"
#include "gaps.hpp"
#include "log_verifier.hpp"
#include "message.hpp"
#include "positions.hpp"
#include "source_settings.hpp"

namespace sluice::kafka {

// Reads the selected partitions from their `fetched` offsets: all of them, or those that the consumer group assigns. Destroy it after an
// exception; a new consumer continues where this one stopped. [worker]
//
// Eager and cooperative-sticky assignment both work. Offsets are committed to the group every second, at a rebalance, and at a stop or
// pause, so a consumer that takes over may repeat the records since then. A stored or committed offset overrides start_from and start_time.
// A start_time in the future starts at the end of each partition.
class Consumer {
 public:
  // Connects and verifies the cluster id. Reading starts with the first fetch.
  Consumer(const SourceSettings& settings, Positions& positions, Gaps& gaps, const Context& context);
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;
  // Commits and leaves the group, if the coordinator responds in time.
  ~Consumer();

  // Throws if the user may not use the group, and sets a condition for each topic that the user may not read.
  void check_access();
  // Applies start_from and start_time, unless the group has an offset. Call it before the first fetch.
  void choose_first_offsets();
  // Appends up to one batch. Messages appended before an exception are valid.
  void fetch(const PollRequest& request, std::deque<Message>& out);
  // Visits the selected partitions if the consumer has listed them since the last call.
  void visit_new_listing(const std::function<void(const Position&)>& visit);
  // Fills in the configs of `topic.kafka_name`, unless the broker does not show them or the topic was deleted.
  void read_configs(TopicDescription& topic);
  // Calls Gaps::skip with current sizes of the gaps.
  void skip_gaps(const std::deque<Message>& unacked);
  // True if only a new consumer can read all partitions.
  [[nodiscard]] bool is_outdated() const { return Clock::now() >= outdated_at_; }
  // True once each assigned partition has reached its end, or cannot be read and has an error condition.
  [[nodiscard]] bool has_reached_ends() const;

 private:
  using Clock = std::chrono::steady_clock;

  struct Owned {
    std::int64_t group_offset = kNoOffset;  // at assignment; commits must not undercut it
    std::int64_t log_start = 0;             // looked up only while the position has no usable offset
    std::int64_t log_end = 0;
    bool is_new = true;      // its log is not verified yet
    bool is_silent = true;   // nothing has arrived since the assignment, or since access was denied
    bool stopped = false;    // until the next consumer
    bool has_ended = false;  // the consumer has reached its end, or an error that a quick retry does not cure
  };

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
  // Makes one attempt to look up an end of these logs. The result may be incomplete.
  std::map<Position*, std::int64_t> look_up(const std::vector<Position*>& partitions, std::int64_t logical_offset);
  void measure_logs();
  void publish_lag();
  // Holds the partitions whose topic has another ID than before.
  void check_topic_ids();
  void start_verification();
  // Returns false while newly assigned partitions wait for their verification.
  bool finish_verification(const PollRequest& request);
  // Returns the size of the message that it appended, if any.
  std::optional<std::size_t> take(const rd_kafka_message_t& message, std::deque<Message>& out);
  void handle_error(const rd_kafka_message_t& message);
  void hold(Position& position);
  void give_up(Position& position, const std::string& reason);
  void stop(Position& position);
  void report_denied(const std::string& topic) const;
  void clear_unreadable(Position& position) const;
  // At most a little more than one poll's wait.
  [[nodiscard]] int remaining_wait_ms(const PollRequest& request) const;

  const SourceSettings& settings_;
  Positions& positions_;
  Gaps& gaps_;
  const Context& context_;
  TopicFilter selects_;
  Gauge lag_;
  std::map<Position*, bool> listed_;  // the selected partitions, to whether they have a leader
  std::map<Position*, Owned> owned_;
  std::set<std::string> subscription_;
  std::exception_ptr rebalance_error_;
  Block block_;
  bool closing_ = false;
  bool has_new_listing_ = false;
  bool is_assigned_ = false;        // the last rebalance event was an assignment
  Clock::time_point next_refresh_;  // the epoch if a refresh must precede the next message
  Clock::time_point next_commit_;
  Clock::time_point verify_until_;
  Clock::time_point outdated_at_ = Clock::time_point::max();
  LogVerifier verifier_;
  Client client_;
};

}  // namespace sluice::kafka
