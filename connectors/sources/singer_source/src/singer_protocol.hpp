// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connectors/lib/taps/protocol.hpp"
#include "settings.hpp"
#include "singer_catalog.hpp"

namespace sluice::singer {

// The stored state is {"singer": the latest STATE value, "streams": {NAME: {"version": text, "replaced": boolean}},
// "methods": {ID: text}}.
//
// Settings name a stream by its tap_stream_id or `stream`, and the topic is named after the `stream` of its RECORD messages. key_properties
// selects the record's key, time_extracted is its event time, and `version` its header singer.version. Records are not validated against
// the schema. METRIC and LOG messages are logged.
class SingerProtocol final : public taps::Protocol {
 public:
  explicit SingerProtocol(const Settings& settings) : settings_(settings) {}

  void restore(JsonValue state) override;
  [[nodiscard]] std::string state() const override;
  [[nodiscard]] std::optional<taps::Call> begin_discovery() override;
  [[nodiscard]] bool catalog_is_document() const override { return true; }
  [[nodiscard]] std::vector<taps::Stream> streams() const override { return discovered_; }
  void configure(std::vector<taps::Stream>& streams) override;
  bool reset(const std::string& name) override;
  void reset_all() override { tap_state_ = "null"; }
  [[nodiscard]] bool runs_alone(const taps::Stream& stream) const override;
  [[nodiscard]] taps::Call begin_run(const std::set<std::string>& running) override;
  void read(const taps::Message& message, taps::Listener& listener) override;
  [[nodiscard]] std::optional<Outcome> end(bool clean, taps::Listener& listener) override;

 private:
  // What is stored about each stream name that a message has had.
  struct History {
    std::string version;    // the first one seen
    bool replaced = false;  // another version has been activated
  };
  // A stream name in the current run.
  struct Route {
    taps::Feed feed;
    bool has_own_key = false;
    bool has_rows = false;
  };

  [[nodiscard]] const taps::Stream* find_stream(const std::string& name) const;
  [[nodiscard]] taps::Extent extent_of(const taps::Stream& stream, JsonValue state) const;
  [[nodiscard]] bool follows_parent(const taps::Stream& stream) const;
  [[nodiscard]] bool is_without_cursor(const std::string& name, const std::string& short_name) const;
  bool erase_bookmark(const taps::Stream& stream);
  void read_state(JsonValue value);
  [[nodiscard]] std::string_view applied_version(const Route& route, std::string_view version) const;
  void drop_bookmark(const taps::Stream& stream, const std::string& old_method, const std::string& new_method);
  Route& route_of(const std::string& name, taps::Listener& listener);
  void read_record(const std::string& name, const taps::Message& message, taps::Listener& listener);
  void read_activation(const std::string& name, const taps::Message& message, taps::Listener& listener);
  void warn_if_replaced(const std::string& name, taps::Listener& listener);
  void warn_of_silent_streams(taps::Listener& listener) const;

  const Settings& settings_;
  std::string tap_state_ = "null";
  std::map<std::string, History> history_;
  std::map<std::string, std::string> methods_;  // the replication method and cursor that each stream's bookmark belongs to
  bool discovering_ = false;
  std::string catalog_;
  std::vector<taps::Stream> discovered_;
  std::vector<taps::Stream> configured_;
  Lineages lineages_;
  bool reads_changes_ = false;  // a selected stream is not FULL_TABLE
  // Of the current run.
  std::set<std::string> running_;
  bool is_partial_ = false;  // it leaves selected streams out
  JsonDocument given_document_;
  JsonValue given_state_;
  std::map<std::string, Route> routes_;
};

}  // namespace sluice::singer
