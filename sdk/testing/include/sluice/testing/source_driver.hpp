// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/abi/source.h>
#include <sluice/abi/splits.h>
#include <sluice/plugin.hpp>
#include <sluice/testing/actions.hpp>
#include <sluice/testing/test_host.hpp>

namespace sluice::testing {

// A record that a source handed out, copied.
struct TakenRecord {
  std::optional<std::string> key;
  std::optional<std::string> payload;
  std::vector<std::pair<std::string, std::string>> headers;
  Format format = Format::kRaw;
  std::uint32_t schema_id = 0;
  std::int64_t origin_timestamp_us = 0;
  std::uint32_t output = 0;
  std::int32_t partition = SLUICE_ANY_PARTITION;
  std::string topic = {};  // empty = the output's own
};

struct RejectedRecord {
  TakenRecord record;
  std::string reason;
};

struct PollReport {
  std::uint64_t batch_id = 0;
  std::vector<TakenRecord> records;
  std::optional<std::string> state;  // the candidate
  std::string split;                 // whose records and state these are, if the source has splits
  std::uint32_t too_large = 0;       // records that were above max_record_bytes; handed out all the same
  std::optional<Outcome> failure;
  bool result_requested = false;              // by SourceWriter::checkpoint: the poll is in flight even without records
  std::uint32_t blocks = 0;                   // row blocks that the source offered; their rows are among `records`
  std::vector<RejectedRecord> rejected = {};  // future dead letters
};

struct PollLimits {
  std::uint32_t max_records = 1000;
  std::uint64_t max_bytes = 1 << 20;
  std::uint64_t max_record_bytes = 1 << 16;
  std::uint64_t max_state_bytes = 1 << 20;
  std::uint32_t outputs = 1;     // entries of [[streams]]
  std::uint32_t partitions = 4;  // of each
  Duration wait{0};              // how long a poll may wait for records
  bool takes_blocks = true;      // what SourceWriter::takes_blocks returns
};

// Calls a source as a host does and checks both sides: the test (wrong order, overlapping calls) and the source (records after FULL,
// writers used after their call, too large states, broken outcomes, no class cancelled after cancel). A broken rule throws
// ContractViolation. One thread at a time, except for cancel.
//
// A source with splits is given all of them when it opens, or its share. Its stored state is that of all splits together, in a form of the
// driver's own; any other state is given to open as one from before the source had splits. An origin that is a whole is as one without
// splits.
class SourceDriver {
 public:
  // Takes an instance that was created with host.table().
  SourceDriver(TestHost& host, const sluice_source* source, std::uint32_t max_batches_in_flight, std::uint32_t state_version = 1);
  SourceDriver(const SourceDriver&) = delete;
  SourceDriver& operator=(const SourceDriver&) = delete;
  // Closes if need be, and destroys.
  ~SourceDriver();

  // Of a source with splits, before open: this is one of `count` instances, and is given every count-th split, beginning with `index`.
  void share_splits(std::size_t index, std::size_t count) { share_ = {index, count}; }
  [[nodiscard]] std::optional<Outcome> open(std::string_view config_json = "{}", std::optional<std::string> state = std::nullopt);
  // The state in the connector's version, or the outcome.
  [[nodiscard]] std::pair<std::optional<std::string>, std::optional<Outcome>> migrate_state(std::uint32_t version, std::string_view state);
  // A poll with nothing but rejected items is acknowledged at once, unless it asks for a result or other batches are in flight.
  PollReport poll(const PollLimits& limits = {});
  // The result of the oldest poll that handed out records. ack keeps its state as the stored one.
  [[nodiscard]] std::optional<Outcome> ack();
  // nack loses every later batch in flight as well, as a host does.
  [[nodiscard]] std::optional<Outcome> nack();
  // Asks for the splits again, as a host does from time to time: new ones are assigned, and those that are gone have ended. No batch is in
  // flight.
  [[nodiscard]] std::optional<Outcome> update_splits();
  // Those that the instance reads.
  [[nodiscard]] std::vector<std::string> splits() const { return {assigned_.begin(), assigned_.end()}; }
  [[nodiscard]] std::optional<Outcome> pause();
  [[nodiscard]] std::optional<Outcome> resume();
  // Runs an instance action.
  [[nodiscard]] ActionReport act(std::string_view name, std::string_view arguments = "{}");
  [[nodiscard]] std::optional<Outcome> close();
  void cancel();  // [any thread]

  // What a restart would begin with: the state of the last acknowledged batch that set one.
  [[nodiscard]] const std::optional<std::string>& stored_state() const { return stored_state_; }
  [[nodiscard]] std::size_t batches_in_flight() const { return in_flight_.size(); }
  // Of the states that the source writes and reads.
  [[nodiscard]] std::uint32_t state_version() const { return state_version_; }

 private:
  struct Running;  // the poll that runs, for its callbacks
  struct InFlight {
    std::uint64_t batch_id;
    std::optional<std::string> state;
    std::string split;
  };
  using SplitStates = std::map<std::string, std::string>;

  PollReport call_poll(const PollLimits& limits);
  struct Share {
    std::size_t index = 0;
    std::size_t count = 1;
  };

  [[nodiscard]] std::optional<Outcome> open_source(std::string_view config_json, std::optional<std::string> state);
  [[nodiscard]] std::optional<Outcome> result(std::int32_t what);
  // source_splits.cpp
  [[nodiscard]] std::optional<Outcome> list_splits(std::set<std::string>& names);
  [[nodiscard]] std::optional<Outcome> assign_split(const std::string& name);
  [[nodiscard]] bool is_whole() const { return assigned_ == std::set<std::string>{""}; }
  [[nodiscard]] static std::string encoded(const SplitStates& states);
  [[nodiscard]] static std::optional<SplitStates> decoded(std::string_view text);

  TestHost& host_;
  const sluice_source* source_;
  std::uint32_t max_batches_in_flight_;
  std::uint32_t state_version_;
  CallOrder order_;
  std::atomic<bool> cancelled_{false};
  bool paused_ = false;
  sluice_call call_{sizeof(sluice_call), 1, SLUICE_NO_DEADLINE};
  std::uint64_t next_batch_id_ = 1;
  std::deque<InFlight> in_flight_;
  std::optional<std::string> stored_state_;
  const sluice_source_splits* splits_ = nullptr;  // null: the source has none
  Share share_;
  std::set<std::string> assigned_;
  SplitStates split_states_;  // of all splits, whoever reads them
  std::unique_ptr<Running> running_;
};

// A driver for a connector class, without a library around it.
template <typename T>
class SourceOf {
 public:
  SourceOf()
      : registration_(detail::registration<T>("0.0.0")),
        driver_(host_, detail::create_source(registration_, host_.table()), registration_.descriptor.max_batches_in_flight,
                registration_.descriptor.state_version) {}

  [[nodiscard]] TestHost& host() { return host_; }
  // Runs a detached action. The driver need not be open.
  [[nodiscard]] ActionReport act_detached(std::string_view config_json, std::string_view name, std::string_view arguments = "{}") {
    return run_detached_action(host_, registration_, config_json, {.name = name, .arguments = arguments});
  }
  SourceDriver* operator->() { return &driver_; }
  SourceDriver& operator*() { return driver_; }

 private:
  TestHost host_;
  detail::Registration registration_;
  SourceDriver driver_;
};

}  // namespace sluice::testing
