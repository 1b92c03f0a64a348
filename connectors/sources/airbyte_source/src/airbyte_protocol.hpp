// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "airbyte_state.hpp"
#include "connectors/lib/taps/protocol.hpp"

namespace sluice::airbyte {

enum class SyncMode : std::uint8_t { kIncremental, kFullRefresh };
constexpr auto enum_names(SyncMode /*unused*/) {
  return std::to_array<EnumName<SyncMode>>({{"incremental", SyncMode::kIncremental}, {"full_refresh", SyncMode::kFullRefresh}});
}

struct Settings : taps::TapSettings {
  static void bind(Binding<Settings>& b) { taps::bind_tap(b, {SyncMode::kIncremental, SyncMode::kFullRefresh}); }
  void validate() const { check(); }
};

// A stream's topic is namespace.name, or its name without a namespace. emitted_at is a record's event time.
class AirbyteProtocol final : public taps::Protocol {
 public:
  explicit AirbyteProtocol(const Settings& settings) : settings_(settings) {}

  void restore(JsonValue state) override { state_.restore(state); }
  [[nodiscard]] std::string state() const override { return state_.encode(); }
  [[nodiscard]] std::optional<taps::Call> begin_discovery() override;
  [[nodiscard]] bool catalog_is_document() const override { return false; }
  [[nodiscard]] std::vector<taps::Stream> streams() const override;
  void configure(std::vector<taps::Stream>& streams) override;
  bool reset(const std::string& name) override;
  void reset_all() override { state_ = {}; }
  [[nodiscard]] bool runs_alone(const taps::Stream& /*stream*/) const override { return !state_.is_legacy() && !state_.is_global(); }
  [[nodiscard]] taps::Call begin_run(const std::set<std::string>& running) override;
  void read(const taps::Message& message, taps::Listener& listener) override;
  [[nodiscard]] std::optional<Outcome> end(bool clean, taps::Listener& listener) override;

 private:
  enum class Progress : std::uint8_t { kUnknown, kStarted, kComplete, kFailed };
  // A selected stream.
  struct Route {
    taps::Feed feed;
    std::string configured;  // its entry in the configured catalog
    std::size_t order = 0;   // in the catalog
    // Of the current run.
    bool is_running = false;
    Progress progress = Progress::kUnknown;
    bool is_suspect = false;  // it was complete only after an error that named no stream
  };

  [[nodiscard]] Route* find_route(const StreamId& id);
  void read_record(const taps::Message& message, taps::Listener& listener);
  void read_state(JsonValue state, taps::Listener& listener);
  void read_trace(JsonValue trace, taps::Listener& listener);
  [[nodiscard]] std::optional<Outcome> unfinished_streams() const;

  const Settings& settings_;
  SourceState state_;
  bool discovering_ = false;
  std::string catalog_ = "{}";
  Selection selection_;
  std::map<StreamId, Route> routes_;
  // Of the current invocation.
  std::optional<Outcome> error_;
  bool all_streams_suspect_ = false;  // an error named no stream
  bool has_messages_ = false;
};

}  // namespace sluice::airbyte
