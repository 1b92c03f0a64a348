// SPDX-License-Identifier: Apache-2.0
// Decides which column of the table gets each column of the input, and with which type. It does no I/O itself.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "runtime/app/commands/copy/address.hpp"
#include "runtime/app/commands/copy/copy.hpp"
#include "runtime/app/commands/copy/survey.hpp"
#include "runtime/app/commands/copy/table_facts.hpp"

namespace sluice::app {

// docs/internals/copy.md describes the JSON.
struct LoadPlan {
  boost::json::object source{};  // the survey's result, with the final `name` and `type` of each column
  boost::json::object load{};    // the `mode`, `key` and `columns` of the sink's setting `load`
  boost::json::object shown{};   // for --json
  std::string text{};            // for the terminal
  std::uint64_t rows = 0;
  bool has_columns = false;  // otherwise the input is not a table
  bool is_sparse = false;
  std::vector<std::string> text_columns{};   // the input has text for them, and Sluice has guessed another type
  std::optional<SelectedFiles> selection{};  // if the survey has listed the files
};

// The result of the sink's step `inspect_untyped`.
struct UntypedFacts {
  bool may_alter = false;
  std::vector<std::string> kept{};  // these must stay text
};
BOOST_DESCRIBE_STRUCT(UntypedFacts, (), (may_alter, kept))

// The planner calls it only if the input has values for columns that were created without any.
using UntypedInspector = std::function<Result<UntypedFacts>(const std::vector<std::string>& columns)>;

[[nodiscard]] Result<LoadPlan> plan_load(const CopyOptions& options, InputSurvey survey, const TableFacts& table,
                                         CopyAddress::Kind destination, const UntypedInspector& inspect = {});

}  // namespace sluice::app
