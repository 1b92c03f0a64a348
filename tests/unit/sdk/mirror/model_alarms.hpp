// SPDX-License-Identifier: Apache-2.0
// Decides whether a condition of a ModelSink has a cause that has not yet ended.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/sdk/mirror/model_sink.hpp"

namespace sluice::mirror::simulation {

class ModelAlarms {
 public:
  ModelAlarms(const Database& database, const ModelSource& source, const ModelSink& sink) : db_(database), source_(source), sink_(sink) {}

  void note_outage() { has_outage_ = true; }
  void note_dropped_target(const std::string& name);
  // Call after each call of the sink that has succeeded. Throws std::logic_error for a false alarm.
  void check(bool has_maintained);

  // Whether the simulation has dropped the target of this table, under any of its names.
  [[nodiscard]] bool has_dropped_target(const std::string& name) const;
  // Whether the source renamed the table and dropped it before the next snapshot, so that this name's topic tells of neither.
  [[nodiscard]] bool is_unannounced(const std::string& name) const;

 private:
  using Milestone = ModelSource::Milestone;
  using Filter = std::function<bool(const Milestone&)>;

  struct DroppedTarget {
    std::string name;
    Offsets attempted;
  };

  void note_missable_cascades();
  // Whether the table may be held, frozen or incomplete under any of its names.
  [[nodiscard]] bool may_lack_rows(const std::string& any_name) const;
  [[nodiscard]] std::uint64_t last_rejection(const std::string& name) const;
  [[nodiscard]] bool may_hold_poison(const std::string& name) const;
  [[nodiscard]] bool has_cause(const Condition& condition) const;
  [[nodiscard]] bool is_settled(const Offsets& offsets) const;
  [[nodiscard]] bool is_attempted(const Milestone& milestone) const;
  [[nodiscard]] bool is_applied(const Milestone& milestone) const;
  // Whether the sink has applied a whole snapshot whose start passes `is_later`, or has seen the table lose this name.
  [[nodiscard]] bool is_superseded(const std::string& name, const Filter& is_later) const;
  // Whether the sink has received such a milestone of the table, and nothing has superseded it.
  [[nodiscard]] bool is_open(const std::string& name, Milestone::Kind kind) const;
  [[nodiscard]] bool has_interrupted_rename(const std::string& name) const;
  [[nodiscard]] bool lacks_target(const std::string& name) const;
  [[nodiscard]] bool is_left_behind(const std::string& name) const;
  [[nodiscard]] bool has_open_transaction(const std::string& topic) const;

  const Database& db_;
  const ModelSource& source_;
  const ModelSink& sink_;
  std::vector<Condition> shown_;
  Offsets settled_;                     // the status must reflect the records before these
  bool has_outage_ = false;             // since the last maintenance, which refreshes the status
  bool has_retried_ = false;            // the sink's last call has retried the held tables
  std::uint64_t cured_rejections_ = 0;  // Database::rejections when the sink could last retry them all
  Offsets cured_at_;                    // a crash can undo the cure until these records are delivered again
  std::vector<DroppedTarget> dropped_targets_;
  Offsets committed_;                                                // at the last check
  std::set<std::pair<std::string, std::size_t>> missable_cascades_;  // topic and offset
};

}  // namespace sluice::mirror::simulation
