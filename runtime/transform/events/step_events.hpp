// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

#include "runtime/transform/events/event_rule.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {

// Shows a record as its event to the steps and conditions that name fields. The record stays as it was unless a step changes the event.
class StepEvents {
 public:
  // `steps` is the configuration of all steps of the chain.
  StepEvents(EventRule rule, const Value& steps);

  // Whether a step of this type, or its condition, needs the event to use these paths.
  [[nodiscard]] bool is_needed(std::string_view type, std::span<const std::shared_ptr<FieldWatch>> paths, bool merges_result = false) const;
  // Returns the step, or one that gives it events and refers to this object. The first paths of `options` are those of its condition.
  [[nodiscard]] StepPtr adapt(StepPtr step, Options& options, std::size_t condition_paths);
  // Replaces the payload with the event. Returns false if there is nothing to replace.
  bool make_event(Event& event, Arena& arena);
  // Adds the time and the origin to the object that a parser has made of the whole payload.
  void complete_parsed(Event& event, Arena& arena);
  // Makes the event's time field follow a change of $timestamp.
  void update_time(Event& event, Arena& arena);
  // Call it after each step, which may have changed $timestamp.
  void follow_step(std::span<Event> results, Arena& arena);
  // Call it for an event that the steps have modified, after the last one.
  void finish(Event& event, Arena& arena);
  [[nodiscard]] EventRule& rule() { return rule_; }

 private:
  class Adapter;

  EventRule rule_;
  bool has_mask_ = false;
  bool replaces_payload_ = false;  // a step, such as jq, decides all fields of its result
};

}  // namespace sluice::transform
