// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <sluice/connector/action.hpp>
#include <sluice/source.hpp>

#include "connectors/lib/taps/program.hpp"

namespace sluice::taps {

// Runs a program at an interval, and stores each state with the records before it. A run starts only after the previous run's output is in
// the log, because a program may confirm the state that it receives to its origin.
//
// A round reads every selected stream once. That takes one run, unless a run fails: the next ones leave out the streams that are done.
class Schedule {
 public:
  Schedule(const TapSettings& settings, Protocol& protocol, Context& context);

  void open(std::optional<std::string_view> state);
  void poll(const PollRequest& request, SourceWriter& writer);
  void on_result(BatchResult result);
  void close() { program_.close(); }
  [[nodiscard]] std::string act(const ActionRequest& request);

 private:
  enum class Phase : std::uint8_t { kWaiting, kDiscovering, kStoringPlan, kReading, kEnded };

  void configure();
  void track_streams(const std::vector<Stream>& streams);
  void plan();
  void apply_resyncs();
  void choose_streams();
  void end_run(bool succeeded);
  [[nodiscard]] bool has_output() { return !program_.output().records.empty() || program_.output().state_changed; }
  [[nodiscard]] std::string request_resync(std::string_view arguments);
  void fill(const PollRequest& request);
  void step(std::uint64_t deadline_ns, bool& has_read);
  void emit(SourceWriter& writer);
  void conclude();
  void show_running(std::string text);

  const TapSettings& settings_;
  Protocol& protocol_;
  Context& context_;
  Program program_;
  Counter runs_;
  Counter failed_runs_;
  std::set<std::string> tracked_;  // selected streams of this or an earlier catalog; stored with the state
  std::set<std::string> resyncs_;  // requested streams whose position is not reset yet; stored with the state
  std::vector<Stream> streams_;
  std::set<std::string> pending_;    // in this round
  std::set<std::string> running_;    // in this run
  std::set<std::string> restarted_;  // in this round
  std::string last_alone_;           // the stream that the latest run after repeated failures read; empty for those that run together
  bool is_full_round_ = false;       // false for a round that only resyncs
  std::uint64_t next_round_ns_ = 0;
  Call call_;
  bool keeps_token_ = false;  // a round has succeeded without a change of the config; stored with the state
  Phase phase_ = Phase::kDiscovering;
  std::uint64_t due_ns_ = 0;
  std::optional<Outcome> failure_;  // of the latest run
  std::int64_t failures_in_a_row_ = 0;
  bool has_acted_ = false;  // an action has changed the state since the latest poll
  // Of program_.output(): the records in the log, and those that the latest poll added.
  std::size_t stored_ = 0;
  std::size_t emitted_ = 0;
};

// Returns the result of the action `discover`.
[[nodiscard]] std::string discover_streams(const TapSettings& settings, Protocol& protocol, Context& context, std::string_view arguments);

// The connector class for a protocol, except for its descriptor.
template <typename Settings, typename ProtocolType>
class TapSource : public Source {
 public:
  using Config = Settings;
  static constexpr std::array<Action, 4> kActions{
      {{.name = "discover", .summary = "Lists the program's streams", .kind = ActionKind::kDetached, .changes_data = false},
       {.name = "snapshot", .summary = "Reads a stream again from its start", .kind = ActionKind::kInstance, .changes_data = true},
       {.name = "tables", .summary = "Lists the streams of the latest run", .kind = ActionKind::kInstance, .changes_data = false},
       {.name = "clear_warnings",
        .summary = "Clears the warnings about stored records",
        .kind = ActionKind::kInstance,
        .changes_data = true}}};

  TapSource(Config config, Context& context)
      : settings_(std::move(config)), protocol_(settings_), schedule_(settings_, protocol_, context) {}

  void open(std::optional<std::string_view> state) override { schedule_.open(state); }
  void poll(const PollRequest& request, SourceWriter& writer) override { schedule_.poll(request, writer); }
  void on_result(std::uint64_t /*batch_id*/, BatchResult result) override { schedule_.on_result(result); }
  void close() override { schedule_.close(); }

  std::string act(const ActionRequest& request) { return schedule_.act(request); }
  static std::string act_detached(const Config& config, Context& context, const ActionRequest& request) {
    ProtocolType protocol(config);
    return discover_streams(config, protocol, context, request.arguments);
  }

 private:
  Settings settings_;
  ProtocolType protocol_;
  Schedule schedule_;
};

}  // namespace sluice::taps
