// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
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

class AirbyteProtocol final : public taps::Protocol {
 public:
  explicit AirbyteProtocol(const Settings& /*settings*/) {}

  void restore(JsonValue state) override { state_.restore(state); }
  [[nodiscard]] std::string state() const override { return state_.encode(); }
  [[nodiscard]] std::optional<taps::Call> begin_discovery() override;
  [[nodiscard]] bool catalog_is_document() const override { return false; }
  [[nodiscard]] std::vector<taps::Stream> streams() const override;
  void configure(std::vector<taps::Stream>& streams) override;
  [[nodiscard]] taps::Call begin_run() override;
  void read(const taps::Message& message, taps::Listener& listener) override;
  [[nodiscard]] std::optional<Outcome> end(bool clean, taps::Listener& listener) override;

 private:
  enum class Progress : std::uint8_t { kUnknown, kStarted, kComplete, kFailed };
  // A selected stream.
  struct Route {
    std::string topic;
    taps::KeyFields key;
    std::string table_schema;
    bool full_refresh = false;
    Progress progress = Progress::kUnknown;
  };

  [[nodiscard]] Route* find_route(const StreamId& id);
  void read_record(const taps::Message& message, taps::Listener& listener);
  void read_state(JsonValue state, taps::Listener& listener);
  void read_trace(JsonValue trace, taps::Listener& listener);
  [[nodiscard]] std::optional<Outcome> unfinished_streams() const;

  SourceState state_;
  bool discovering_ = false;
  std::string catalog_ = "{}";
  std::string configured_catalog_;
  Selection selection_;
  std::map<StreamId, Route> routes_;
  // Of the current invocation.
  std::optional<Outcome> error_;
  bool all_streams_suspect_ = false;  // an error named no stream
  bool has_messages_ = false;
};

}  // namespace sluice::airbyte
