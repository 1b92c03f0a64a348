// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/cdc/status_board.hpp"
#include "server/setup.hpp"
#include "transaction_reader.hpp"

namespace sluice::mysql_cdc {

// One connected run of a capture. It interleaves the stream with snapshots and catalog checks. After an exception it is unusable.
//
// A one-off job ends once it has caught up and has read again the tables that cascades left out of date. It exits with 1 if a further
// cascade outdates one of them. The source writes nothing to the server.
class Session {
 public:
  // Throws unless the server can continue the capture. It changes nothing.
  Session(const Settings& settings, const Context& context, Progress& progress, cdc::StatusBoard& board);

  // For a session that will not start. Shows the tables, and throws if a first start could capture none.
  void inspect();
  // Queues a checkpoint. The log must have it before `fill` is called.
  void start();
  void fill(const PollRequest& request, bool takes_blocks);
  void show_status();
  // Returns a number that the stored State::confirmed reaches once the log has every transaction committed so far, provided that the calls
  // go on.
  [[nodiscard]] std::int64_t catch_up();
  void check_catalog();

  [[nodiscard]] const CaptureParts& parts() const { return parts_; }
  [[nodiscard]] TableTracker& tracker() { return tracker_; }
  [[nodiscard]] const EventWriter& events() const { return events_; }

 private:
  [[nodiscard]] bool starts_over() const;
  void start_over();
  void follow_failover();
  void check_server();
  void adopt_gtids(Location location);
  [[nodiscard]] bool work_between_transactions();
  [[nodiscard]] bool step_one_off(Location location);

  const Settings& settings_;
  const Context& context_;
  const bool is_one_off_ = context_.is_one_off();
  Progress& progress_;
  State& state_ = progress_.state;
  cdc::StatusBoard& board_;
  Server server_{settings_, context_};
  const Selection selection_{settings_, server_};
  Definitions definitions_{server_, selection_};
  ColumnHistory history_{server_, selection_, definitions_, state_};
  const CaptureParts parts_{settings_, context_, server_, selection_, definitions_, progress_, history_};
  EventWriter events_{parts_};
  TableTracker tracker_{parts_, events_};
  Snapshots snapshots_{parts_, tracker_, events_};
  RowReader rows_{parts_, tracker_, snapshots_, events_};
  std::optional<TransactionReader> reader_;

  Position first_position_;
  std::vector<Advice> advice_;
  std::optional<std::pair<Location, GtidSet>> logged_gtids_;  // a place, and GTIDs that the server logged before it
  Location backlog_end_;
  std::optional<std::pair<Location, std::int64_t>> wanted_;  // see catch_up
  std::optional<Location> end_;                              // of a one-off job, once its snapshots have ended
  bool has_repeated_cascaded_ = false;
  std::uint64_t next_idle_ns_ = 0;
  std::uint64_t next_listing_ns_ = 0;
  std::uint64_t next_status_ns_ = 0;
  std::uint64_t shown_revisions_ = 0;
  std::map<TableName, std::int64_t> lags_ms_;
};

}  // namespace sluice::mysql_cdc
