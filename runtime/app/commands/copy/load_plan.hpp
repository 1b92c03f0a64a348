// SPDX-License-Identifier: Apache-2.0
// Decides which column of the table gets each column of the input, and with which type. It does no I/O.
#pragma once

#include <cstdint>
#include <string>

#include <boost/json/object.hpp>

#include "runtime/app/commands/copy/copy.hpp"

namespace sluice::app {

// docs/internals/copy.md describes the JSON.
struct LoadPlan {
  boost::json::object source{};       // the survey's result, with the final `name` and `type` of each column
  boost::json::object load{};         // the `mode`, `key` and `columns` of the sink's setting `load`
  boost::json::object shown{};        // for --json
  std::string text{};                 // for the terminal
  boost::json::array text_columns{};  // the input has text for them, and Sluice has guessed another type
  boost::json::value selection{};     // what the survey says about the files, if it has listed them
};

// `survey` is the result of the source's action. `table` is that of the step `describe`, or has only `name` if the sink has no such step.
[[nodiscard]] Result<LoadPlan> plan_load(const CopyOptions& options, boost::json::object survey, const boost::json::object& table);

}  // namespace sluice::app
