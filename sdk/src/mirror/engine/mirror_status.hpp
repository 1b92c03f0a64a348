// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/mirror/engine.hpp>

namespace sluice::mirror {

// What a transaction has just done with a table.
struct TableActivity {
  std::int64_t event_time_us = 0;  // the commit time of the last event
  bool fills = false;              // that event belongs to a snapshot whose end has no marker
};

// Shows the state of a sink's tracked tables as table statuses and conditions.
class MirrorStatus {
 public:
  MirrorStatus(const Context& context, const EngineOptions& options) : context_(context), options_(options) {}

  void set_release_hint(std::string hint) { release_hint_ = std::move(hint); }
  // A table without an id is removed.
  void show(const std::string& key, const TrackedTable& table, const TableActivity& activity = {});
  // Updates the tables that have had no event for a while.
  void show_idle();
  void publish_all();
  [[nodiscard]] std::vector<std::string> held_keys() const;
  [[nodiscard]] std::vector<std::string> keys_of(const std::string& topic) const;
  // Empty for an unknown key.
  [[nodiscard]] std::string topic_of(const std::string& key) const;

  // The tables take turns at having their targets checked.
  [[nodiscard]] bool has_targets_to_check() const { return !shown_.empty() && context_.monotonic_ns() >= next_check_ns_; }
  [[nodiscard]] std::vector<std::string> take_targets_to_check();
  void postpone_target_checks();
  [[nodiscard]] const TrackedTable& table(const std::string& key) const { return shown_.at(key).table; }
  // Lasts until the table has an event. Does nothing for an unknown key.
  void set_absent(const std::string& key, bool absent);

 private:
  struct Shown {
    TrackedTable table = {};  // without its columns
    TableStatus status = {};
    std::string code = {};  // of the condition that this class has set
    bool held = false;
    bool fills = false;
    bool absent = false;  // the target table was dropped
    std::uint64_t at_ns = 0;
  };

  [[nodiscard]] Condition condition_of(const std::string& key, const Shown& shown, const std::string& incomplete) const;
  void show_uncomputed(const std::string& key, const TrackedTable& table) const;
  void publish(const std::string& key, Shown& shown, std::int64_t lag_ms);

  const Context& context_;
  const EngineOptions& options_;
  std::string release_hint_;
  std::map<std::string, Shown> shown_;
  std::string last_checked_;
  std::uint64_t next_check_ns_ = 0;
};

}  // namespace sluice::mirror
