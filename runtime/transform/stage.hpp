// SPDX-License-Identifier: Apache-2.0
// A step with the keys that all transforms have: its name, its condition and its failure rule.
#pragma once

#include "runtime/transform/columns/column_inputs.hpp"
#include "runtime/transform/condition.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {

class FieldCopies;
class StepEvents;

// Names a step that failed on the record and passed it on. It repeats for several steps.
inline constexpr std::string_view kStepFailedHeader = "sluice.failed_step";

// What a step does with a change source's markers, which a mirroring sink must receive in order with the events.
enum class MarkerRule : std::uint8_t { kPass, kRoute, kDrop };
enum class FailureRule : std::uint8_t { kFail, kPass, kDrop };

struct Stage {
  std::string name{};
  std::optional<Condition> when{};
  StepPtr step{};
  MarkerRule markers = MarkerRule::kPass;
  FailureRule on_error = FailureRule::kFail;
  bool loses_markers = false;                          // it drops them, or routes the events by their payload
  bool passes_partial_result = false;                  // with kPass, a failed step that has modified the event keeps its edits
  bool hides = false;                                  // the step hides sensitive data
  std::vector<std::shared_ptr<FieldWatch>> watches{};  // of the paths in the step and in `when`
  std::vector<std::string> row_columns{};              // the only columns of a change event that the step uses; empty if unknown
  StepEvents* condition_events = nullptr;              // set if `when` tests the record's event
  std::shared_ptr<const FieldCopies> copies{};         // set if the step names fields to hide
  ColumnInputs inputs{};

  // Reads steps[index], and reports errors through the options.
  [[nodiscard]] static Stage read(Options& options, std::span<const Value> steps, std::size_t index, const ChainOptions& chain,
                                  StepEvents* events = nullptr);

  // Whether the step applies to the event.
  [[nodiscard]] Result<bool> selects(Event& event, Arena& arena) const;
  // Appends what becomes of the event to `out`. `selected` is the result of selects(). An error fails the record.
  [[nodiscard]] Result<void> run(Event& event, const Result<bool>& selected, Arena& arena, Events& out,
                                 std::vector<ToleratedFailure>& tolerated) const;
  void take_field_reports(std::vector<FieldReport>& out) const;
};

}  // namespace sluice::transform
